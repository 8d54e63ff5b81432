// The encoding of the keys and cells that a message carries (bus_message.h).
#include "base/byte_writer.h"
#include "bus/bus_message.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_delta.h"

namespace torc {
namespace {

void append_change_head(std::string& changes, std::string_view key, size_t size) {
    ByteWriter to(changes, 8 + key.size() + size);
    to.fixed(static_cast<uint32_t>(key.size()));
    to.fixed(static_cast<uint32_t>(size));
    to.bytes(key);
}

}  // namespace

void append_change(std::string& changes, std::string_view key, std::string_view cell) {
    append_change_head(changes, key, cell.size());
    append_replicated(changes, cell);
}

bool has_deltas(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (is_delta(change->cell)) return true;
    return false;
}

void append_patched_change(std::string& changes, std::string_view key, std::string_view patch) {
    append_change_head(changes, key, patch.size());
    changes.append(patch);
}

}  // namespace torc
