#include "commands/keys/scanned_keys.h"

#include <algorithm>

#include "cluster/wire/scan_cursor.h"
#include "cluster/wire/slots.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

bool may_be_in_slot(const Colocation* colocation, std::string_view key, SlotId slot) {
    if (colocation == nullptr) return key_slot(key) == slot;
    return std::ranges::count(colocation->slots_of(key), slot) != 0;
}

}  // namespace

void ScannedKeys::visit(std::string_view key, ValueType type) {
    if (options_.slot && !may_be_in_slot(call_.keys.colocation(), key, *options_.slot)) return;
    ++visited_;
    if (laps_ && !laps_->lists(key)) return;
    if (!options_.matches(key) || (options_.by_type && !word_is(type_row(type).name, options_.type))) return;
    ++admitted_;
    keys_.bulk(key);
}

uint64_t ScannedKeys::scan_from(uint64_t cursor) {
    const Colocation* const colocation = call_.keys.colocation();
    if (colocation == nullptr || cursor >= ScanCursor::kLimit || options_.slot) return walk_from(cursor);
    const ScanLaps& laps = laps_.emplace(*colocation, cursor);
    return laps.cursor_at(walk_from(cursor % ScanCursor::kPlaces));
}

uint64_t ScannedKeys::walk_from(uint64_t cursor) {
    constexpr uint64_t kStepsAhead = 100;
    constexpr uint64_t kKeysPerStep = 4;  // about
    // The steps are limited too, because a nearly empty index yields few keys.
    const auto wanted = static_cast<uint64_t>(options_.count);
    uint64_t steps_left = wanted > UINT64_MAX / 10 ? UINT64_MAX : wanted * 10;
    uint64_t before = 0;
    do {
        before = cursor;
        cursor = call_.keys.scan(before, [this](std::string_view key, ValueType type) { visit(key, type); });
        if (options_.slot && ScanCursor::decode(cursor).slot != options_.slot) return 0;
        // Keys on disk aren't counted until their names are read, so the walk would request far too many of
        // them.
        if (call_.keys.unfinished())
            steps_left = std::min(steps_left, std::max(kStepsAhead, wanted / kKeysPerStep));
    } while (cursor != 0 && cursor != before && visited_ < wanted && --steps_left != 0);
    return cursor;
}

void ScannedKeys::reply(std::string_view cursor) {
    if (call_.keys.unfinished()) return;
    call_.reply.array(2);
    call_.reply.bulk(cursor);
    call_.reply.array(admitted_);
    call_.reply.raw(found_.view());
}

}  // namespace torc
