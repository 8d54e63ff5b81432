// The encoding of the keys and cells that a message carries (bus_message.h).
#include "base/bytes/byte_writer.h"
#include "bus/bus_message.h"
#include "repl/cell/cell_delta.h"
#include "repl/cell/cell_edit.h"

namespace torc {
namespace {

/// Returns where the cell begins.
size_t append_key_and_cell(std::string& changes, std::string_view key, std::string_view cell) {
    const size_t cell_at = changes.size() + 8 + key.size();
    ByteWriter to(changes, 8 + key.size() + cell.size());
    to.fixed(static_cast<uint32_t>(key.size()));
    to.fixed(static_cast<uint32_t>(cell.size()));
    to.bytes(key);
    to.bytes(cell);
    return cell_at;
}

}  // namespace

void append_change(std::string& changes, std::string_view key, std::string_view cell) {
    const size_t at = append_key_and_cell(changes, key, cell);
    if (!cell.empty()) changes[at] = static_cast<char>(static_cast<uint8_t>(cell[0]) & ~kCellOwn);
}

bool has_deltas(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (is_delta(change->cell)) return true;
    return false;
}

bool has_edits(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (is_edit(change->cell)) return true;
    return false;
}

void append_patched_change(std::string& changes, std::string_view key, std::string_view patch) {
    (void)append_key_and_cell(changes, key, patch);
}

}  // namespace torc
