#include "repl/cell/cell_edit.h"

#include "base/bytes/byte_reader.h"
#include "base/bytes/byte_writer.h"
#include "base/scratch.h"
#include "repl/cell/cell_patch.h"
#include "repl/collection/single_edit.h"

namespace torc {

void write_edit(std::string& out, const CollectedCell& old, const NextWrite& write,
                const SingleChange& change, Intent intent, std::string_view cell) {
    constexpr size_t kMaxHeadBytes = 2 + sizeof(uint64_t) + 3 * kLongestVarint;
    out.clear();
    ByteWriter to(out, kMaxHeadBytes + change.max_description_bytes());
    to.fixed(kEditForm);
    to.fixed(hash_of_cell(cell));
    to.varint(write.entry);
    to.varint(write.stamp - old.context[write.entry].stamp);
    to.varint(static_cast<uint64_t>(write.expire_at_ms + 1));
    to.fixed(static_cast<uint8_t>(intent));
    change.describe(to);
}

bool apply_edit(std::string& out, const CollectedCell& old, std::string_view edit) {
    ByteReader from(edit);
    const auto form = from.fixed<uint8_t>();
    const auto hash = from.fixed<uint64_t>();
    const uint64_t entry = from.varint(), later = from.varint(), expiry = from.varint();
    const auto intent = static_cast<Intent>(from.fixed<uint8_t>());
    if (!from.ok() || form != kEditForm || entry >= old.context.count || intent > Intent::increment ||
        expiry > static_cast<uint64_t>(INT64_MAX))
        return false;
    const Stamp before = old.context[entry].stamp;
    const NextWrite write{entry, before + later, static_cast<int64_t>(expiry) - 1};
    if (write.stamp <= before) return false;
    static thread_local std::string record;
    const SingleChange change(record, old.type, old.record, from.bytes(from.left()));
    const bool is_made = edit_single(out, old, write, change, record, intent);
    release_if_large(record);
    return is_made && hash_of_cell(out) == hash;
}

}  // namespace torc
