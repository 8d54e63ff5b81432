#include "repl/cell/cell_patch.h"

#include <algorithm>
#include <span>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "repl/collection/collection.h"
#include "repl/versions/byte_difference.h"
#include "repl/versions/cell_codec.h"
#include "repl/versions/varint.h"
#include "types/zset/zset_ends.h"

namespace torc {
namespace {

uint8_t form_of(std::string_view cell) {
    return static_cast<uint8_t>(cell.front()) & ~kCellOwn;
}

bool has_collections(std::string_view cell) {
    return (form_of(cell) & ~(kCellHasFloor | kCellTyped)) == kCollectedForm;
}

/// Calls `turn` for each sorted set in the cell. Returns false if the cell is malformed.
bool turn_zsets(std::string& cell, void (*turn)(std::span<char>)) {
    const auto parts = decode_cell(cell);
    if (!parts) return false;
    for (const std::string_view collection : parts->collections) {
        if (static_cast<ValueType>(collection.front()) != ValueType::zset) continue;
        const auto head = read_collection(collection);
        if (!head) return false;
        turn({cell.data() + (head->record.data() - cell.data()), head->record.size()});
    }
    return true;
}

bool has_zset(std::string_view cell) {
    if (!has_collections(cell)) return false;
    const auto parts = decode_cell(cell);
    return parts && std::ranges::any_of(parts->collections, [](std::string_view collection) {
               return static_cast<ValueType>(collection.front()) == ValueType::zset;
           });
}

/// A cell in the form in which patches compare it. Most cells need no conversion.
class Comparable {
  public:
    explicit Comparable(std::string_view cell) : bytes_(cell) {
        if (!has_zset(cell)) return;
        turned_ = cell;
        turn_zsets(turned_, turn_ends_into_lengths);
        bytes_ = turned_;
    }
    Comparable(const Comparable&) = delete;
    Comparable& operator=(const Comparable&) = delete;
    std::string_view bytes() const { return bytes_.substr(1); }

  private:
    std::string turned_;
    std::string_view bytes_;
};

}  // namespace

uint64_t hash_of_cell(std::string_view cell) {
    return hash64(cell.substr(1), form_of(cell));
}

bool append_patch(std::string& to, std::string_view before, std::string_view after) {
    if (before.empty() || is_paged_cell(before)) return false;
    const size_t begin = to.size();
    const ChangeShape shape = has_collections(after) ? ChangeShape::many_places : ChangeShape::one_place;
    to += static_cast<char>(kPatchForm);
    append_le(to, uint64_t{0});  // the hash, once it's known to be needed
    to += static_cast<char>(form_of(after));
    append_varint(to, after.size() - 1);
    const Comparable old(before), now(after);
    if (!append_difference(to, old.bytes(), now.bytes(), shape, after.size() / 2)) {
        to.resize(begin);
        return false;
    }
    store_le(to.data() + begin + 1, hash_of_cell(after));
    return true;
}

bool apply_patch(std::string& out, std::string_view cell, std::string_view patch) {
    if (cell.empty() || !is_patch(patch)) return false;
    if (is_edit(patch)) {
        const auto old = read_valid_collected(is_paged_cell(cell) ? std::string_view() : cell);
        if (!old || !apply_edit(out, *old, patch)) return false;
        set_own_flag(out, false);
        return true;
    }
    ByteReader from(patch.substr(1));
    const auto hash = from.fixed<uint64_t>();
    const auto form = from.fixed<uint8_t>();
    const uint64_t size = from.varint();
    if (!from.ok()) return false;
    out.assign(1, static_cast<char>(form));
    const Comparable old(cell);
    if (!apply_difference(out, old.bytes(), from.bytes(from.left()), size)) return false;
    if (has_collections(out) && !turn_zsets(out, turn_lengths_into_ends)) return false;
    return hash_of_cell(out) == hash && form_of(out) == form;
}

}  // namespace torc
