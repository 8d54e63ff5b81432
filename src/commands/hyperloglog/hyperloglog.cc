// HyperLogLogs: strings that count how many different elements were added to them (types/hyperloglog.h).
#include "types/hyperloglog.h"

#include <memory>
#include <optional>
#include <string>

#include "base/config/config.h"
#include "base/random/secure_random.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/large_values.h"
#include "commands/node_view.h"
#include "commands/string/string_value.h"
#include "types/hyperloglog_counts.h"

namespace torc {
namespace {
namespace hyperloglog_cc {

constexpr std::string_view kBroken = "INVALIDOBJ Corrupted HLL object detected";

/// Returns nothing after replying with WRONGTYPE.
std::optional<FoundString> find_hyperloglog(Call& call, std::string_view key, unsigned traces) {
    const auto value = look_at_string(call, key, traces);
    if (!value || !value->exists || hll::is_hyperloglog(value->bytes)) return value;
    return call.refuse("WRONGTYPE Key is not a valid HyperLogLog string value.");
}

size_t sparse_max_bytes(Call& call) {
    const auto bytes = parse_integer(call.node.config().text("hll-sparse-max-bytes"));
    return bytes ? static_cast<size_t>(*bytes) : 0;
}

hll::CountCache& count_cache() {
    thread_local const auto cache = std::make_unique<hll::CountCache>(secure_random_seed());
    return *cache;
}

/// On a single server with a log, dense registers move into a page at their first change, so that the log
/// gets the changed bytes and not 12 KB.
void store_registers(Call& call, std::string_view key, const FoundString& old, std::string_view changed) {
    if (!old.exists || !hll::is_dense(old.bytes) || call.node.cluster() != nullptr || !call.keys.has_log())
        return store_edited(call, key, changed, old.expire_at_ms);
    const Value stored = call.keys.look(key, kInParts).value_or(Value{});
    const bool is_in_page = stored.type == kLargeString && LargeString::is_in_one_page(stored.bytes);
    std::string record(is_in_page ? stored.bytes : std::string_view());
    PageSet* const pages = pages_of_value(call.keys, key, record);
    if (pages == nullptr) return store_edited(call, key, changed, old.expire_at_ms);
    if (is_in_page)
        LargeString::update_one_page(*pages, changed);
    else
        record = LargeString::store_in_one_page(*pages, changed);
    call.keys.put(key, kLargeString, record, old.expire_at_ms);
}

/// Dense registers change alike on every server. The bytes of sparse ones depend on its settings.
void replicate_registers(ReplicaFeed& feed) {
    const auto value = feed.ran().keys.look(feed.args()[1], Keyspace::kNoTrace);
    if (value && hll::is_dense(value->bytes)) return replicate_verbatim(feed);
    replicate_values(feed);
}

/// Returns the registers with PFADD's elements, or "" if those change none. Empty `registers` stand for a new
/// value. Returns nothing after replying with an error.
std::optional<std::string> with_elements(Call& call, std::string_view registers) {
    // Most elements change no register, so the value is copied only at the first change.
    std::string changed = registers.empty() ? hll::empty() : std::string();
    size_t max_bytes = 0;
    for (const std::string_view element : call.args.subspan(2)) {
        const hll::Mark mark = hll::mark_of(element);
        const auto present = hll::register_at(changed.empty() ? registers : changed, mark.index);
        if (!present) return call.refuse(kBroken);
        if (*present >= mark.value) continue;
        if (changed.empty()) changed = registers;
        if (max_bytes == 0) max_bytes = sparse_max_bytes(call);
        hll::raise(changed, mark, max_bytes);
    }
    return changed;
}

void pfadd(Call& call) {
    const std::string_view key = call.args[1];
    const auto value = find_hyperloglog(call, key, Keyspace::kUsed);
    auto changed = value ? with_elements(call, value->bytes) : std::nullopt;
    if (!changed || !entry_fits(call, changed->size(), value->bytes.size())) return;
    const bool has_changed = !changed->empty();
    if (call.blind != nullptr && call.args.size() > 2) {
        call.blind->elements.assign(call.args.begin() + 2, call.args.end());
        const std::string_view base =
            call.keys.open_blind_additions(key, ValueType::string).value_or(value->bytes);
        changed = with_elements(call, base);
        if (!changed) return;
        if (changed->empty()) changed = base;
    }
    if (!changed->empty()) store_registers(call, key, *value, *changed);
    call.reply.integer(has_changed);
}

void pfcount(Call& call) {
    if (call.args.size() == 2) {
        const auto value = find_hyperloglog(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed);
        if (!value) return;
        const auto count = value->exists ? count_cache().count(value->bytes) : 0;
        return count ? call.reply.integer(static_cast<int64_t>(*count)) : call.reply.error(kBroken);
    }
    hll::Registers registers{};
    for (const std::string_view key : call.args.subspan(1)) {
        const auto value = find_hyperloglog(call, key, Keyspace::kCounted | Keyspace::kUsed);
        if (!value) return;
        if (value->exists && !hll::merge(registers, value->bytes)) return call.reply.error(kBroken);
    }
    call.reply.integer(static_cast<int64_t>(hll::count(registers)));
}

void pfmerge(Call& call) {
    hll::Registers registers{};
    bool dense = false;
    for (size_t i = 1; i < call.args.size(); ++i) {
        const auto value = find_hyperloglog(call, call.args[i], Keyspace::kCounted | Keyspace::kUsed);
        if (!value) return;
        if (!value->exists) continue;
        if (!hll::merge(registers, value->bytes)) return call.reply.error(kBroken);
        dense |= hll::is_dense(value->bytes);
    }
    const std::string merged = hll::pack(registers, dense, sparse_max_bytes(call));
    const auto target = find_hyperloglog(call, call.args[1], Keyspace::kNoTrace);
    if (!target || !entry_fits(call, merged.size(), target->bytes.size())) return;
    store_registers(call, call.args[1], *target, merged);
    call.reply.ok();
}

/// Fills a HyperLogLog in two ways until it is dense, and compares the results.
void pfselftest(Call& call) {
    constexpr int kElements = 20000;
    constexpr double kMaxError = 0.05;  // six standard errors
    std::string grown = hll::empty();
    hll::Registers registers{};
    for (int i = 0; i < kElements; ++i) {
        const hll::Mark mark = hll::mark_of(std::to_string(i));
        registers[mark.index] = std::max(registers[mark.index], mark.value);
        const auto present = hll::register_at(grown, mark.index);
        if (present && *present < mark.value) hll::raise(grown, mark, 3000);
    }
    const uint64_t count = hll::count(registers);
    const double error = (static_cast<double>(count) - kElements) / kElements;
    if (hll::count(grown) != count || grown != hll::pack(registers, true, 0) || error > kMaxError ||
        error < -kMaxError)
        return call.reply.error("ERR TESTFAILED registers or estimate are wrong");
    call.reply.ok();
}

constexpr KeySpec kCounts[] = {{.flags = kKeyRW | kKeyAccess,
                                .last_key = -1,
                                .notes = "Flagged RW as in Redis, although Torc only reads the value"}};
constexpr KeySpec kTargetAndSources[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyInsert},
    {.flags = kKeyRO | kKeyAccess, .begin_index = 2, .last_key = -1},
};
constexpr uint64_t kCategory = kCatHyperLogLog;

constexpr CommandSpec kCommands[] = {
    blind<Blindness::adds>(
        on_write({"pfadd", -2, kWrite | kDenyOom | kFast, kCatWrite | kCategory | kCatFast, kInserts, pfadd},
                 {'$', "pfadd"}, replicate_registers)),
    {"pfcount", -2, kReadonly | kMayReplicate, kCatRead | kCategory | kCatSlow, kCounts, pfcount},
    on_write({"pfmerge", -2, kWrite | kDenyOom, kCatWrite | kCategory | kCatSlow, kTargetAndSources, pfmerge},
             {'$', "pfadd"}, replicate_values),
    {"pfselftest", 1, kAdmin, kCategory | kCatAdmin | kCatSlow | kCatDangerous, {}, pfselftest},
};

}  // namespace hyperloglog_cc
}  // namespace

std::span<const CommandSpec> hyperloglog_commands() {
    return hyperloglog_cc::kCommands;
}

}  // namespace torc
