// LZF compression, as DUMP payloads and RDB files use it: a safe interface to liblzf. The format has no header
// and no end mark, so the caller stores both lengths. Sizes are limited to 4 GiB. Thread-safe.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

/// The compressed form when it is at most `limit` bytes long (near the limit it gives up a few bytes early).
/// Gives the same bytes as redis-server's DUMP. liblzf keeps its hash table on the caller's stack.
std::optional<std::string> lzf_compress(std::string_view bytes, size_t limit);

/// Null when the bytes are malformed or don't make exactly `size`. Takes no more memory than they can make.
std::optional<std::string> lzf_decompress(std::string_view compressed, size_t size);

}  // namespace torc
