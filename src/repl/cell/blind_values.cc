#include "repl/cell/blind_values.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "base/mutant.h"
#include "repl/collection/cell_value.h"
#include "types/hyperloglog.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

struct LoggedItem {
    static constexpr size_t kTimeBytes = 6;
    std::string_view bytes;

    static size_t size_for(ValueType type) {
        return kTimeBytes + (is_module_type(type) ? type_row(type).additions->hash_bytes : 2) + 1;
    }
    /// A stamp has the milliseconds in its upper 6 bytes. The shift also drops the 2 bytes read beyond them.
    Stamp stamp() const { return load_le<uint64_t>(bytes.data()) << 16; }
    std::string_view hash() const { return bytes.substr(kTimeBytes, bytes.size() - kTimeBytes - 1); }
    uint8_t rank() const { return static_cast<uint8_t>(bytes.back()); }
};

/// It ignores an incomplete last item, which only a damaged log has.
template <class Visit>
void visit_logged_items(ValueType type, std::string_view log, Visit visit) {
    const size_t size = LoggedItem::size_for(type);
    for (; log.size() >= size; log.remove_prefix(size)) visit(LoggedItem{log.substr(0, size)});
}

std::pair<std::string, uint8_t> hash_and_rank(ValueType type, std::string_view item) {
    if (is_module_type(type)) return {type_row(type).additions->hash_of(item), 0};
    std::string hash;
    const hll::Mark mark = hll::mark_of(item);
    append_le(hash, static_cast<uint16_t>(mark.index));
    return {hash, mark.value};
}

std::string hyperloglog_of_log(std::string_view log) {
    constexpr uint8_t kMaxRank = 63;
    hll::Registers registers{};
    visit_logged_items(ValueType::string, log, [&](const LoggedItem& item) {
        uint8_t& rank = registers[load_le<uint16_t>(item.hash().data()) % hll::kRegisters];
        rank = std::max(rank, std::min(item.rank(), kMaxRank));
    });
    return hll::pack(registers, true, 0);
}

std::string value_of_log(const Sibling& value) {
    if (!is_module_type(value.type)) return hyperloglog_of_log(value.log);
    std::vector<std::string_view> hashes;
    visit_logged_items(value.type, value.log, [&](const LoggedItem& item) { hashes.push_back(item.hash()); });
    return type_row(value.type).additions->rebuild(value.bytes, hashes);
}

/// Returns true if the value has changed.
bool drop_expired_items(const Cell& cell, Sibling& value, Texts& texts) {
    if (value.log.empty()) return false;
    size_t expired_bytes = 0;
    visit_logged_items(value.type, value.log, [&](const LoggedItem& item) {
        if (is_expired_addition(cell, {value.dot.actor, value.dot.birth, item.stamp()}))
            expired_bytes += item.bytes.size();
    });
    if (expired_bytes == 0 || mutant("expired-items-stay")) return false;
    value.log.remove_prefix(expired_bytes);
    value.bytes = texts.emplace_front(value_of_log(value));
    return true;
}

}  // namespace

const Sibling* own_blind_value(const Cell& cell, ActorId actor, Stamp split_began, ValueType type) {
    const auto own = std::ranges::find_if(cell.siblings, [&](const Sibling& value) {
        return !value.log.empty() && value.dot.actor == actor && value.dot.stamp >= split_began &&
               value.type == type;
    });
    return own == cell.siblings.end() ? nullptr : &*own;
}

std::string log_after_additions(ValueType type, std::string_view log, std::span<const std::string_view> items,
                                Stamp stamp) {
    std::map<std::string, uint8_t, std::less<>> added;
    for (const std::string_view item : items) {
        const auto [hash, rank] = hash_and_rank(type, item);
        added[hash] = std::max(added[hash], rank);
    }
    std::string next;
    next.reserve(log.size() + added.size() * LoggedItem::size_for(type));
    visit_logged_items(type, log, [&](const LoggedItem& item) {
        const auto later = added.find(item.hash());
        if (later == added.end() || later->second < item.rank()) next += item.bytes;
    });
    std::string time;
    append_le(time, stamp_ms(stamp));
    time.resize(LoggedItem::kTimeBytes);
    for (const auto& [hash, rank] : added) next.append(time).append(hash).push_back(static_cast<char>(rank));
    return next;
}

size_t logged_bytes(const Cell& cell) {
    size_t bytes = 0;
    for (const Sibling& value : cell.siblings) bytes += value.log.size();
    return bytes;
}

bool drop_expired_additions(Cell& cell, Texts& texts) {
    if (!may_have_expired_additions(cell)) return false;
    const size_t before = cell.siblings.size();
    erase_from(cell.siblings,
               [&cell](const Sibling& value) { return !value.nil && is_expired_addition(cell, value.dot); });
    bool has_changed = cell.siblings.size() != before;
    for (Sibling& value : cell.siblings) has_changed |= drop_expired_items(cell, value, texts);
    return has_changed;
}

}  // namespace torc
