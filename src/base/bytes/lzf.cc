#include "base/bytes/lzf.h"

#include <liblzf/lzf.h>

#include <algorithm>
#include <limits>

namespace torc {
namespace {

constexpr size_t kMaxLzfBytes = std::numeric_limits<unsigned>::max();
// Three bytes of the longest back reference stand for 264, so no input expands by more than this factor.
constexpr size_t kMaxGrowth = 264 / 3;

/// Runs liblzf's compressor or decompressor with `room` bytes for its output. Returns "" if that fails.
template <class Codec>
std::string run_lzf(Codec codec, std::string_view in, size_t room) {
    std::string out;
    out.resize_and_overwrite(room, [&](char* to, size_t) -> size_t {
        return codec(in.data(), static_cast<unsigned>(in.size()), to, static_cast<unsigned>(room));
    });
    return out;
}

}  // namespace

std::optional<std::string> lzf_compress(std::string_view bytes, size_t limit) {
    if (bytes.empty()) return "";
    if (bytes.size() > kMaxLzfBytes) return std::nullopt;
    // liblzf always reads two bytes. A single byte becomes a literal run of one.
    if (bytes.size() == 1) return limit < 2 ? std::nullopt : std::optional(std::string{'\0', bytes[0]});
    std::string packed = run_lzf(::lzf_compress, bytes, std::min(limit, kMaxLzfBytes));
    if (packed.empty()) return std::nullopt;
    return packed;
}

std::optional<std::string> lzf_decompress(std::string_view compressed, size_t size) {
    // liblzf always reads one byte, and returns 0 for an error.
    if (compressed.empty() && size == 0) return "";
    if (compressed.empty() || size == 0) return std::nullopt;
    if (std::max(compressed.size(), size) > kMaxLzfBytes || size / kMaxGrowth > compressed.size())
        return std::nullopt;
    std::string bytes = run_lzf(::lzf_decompress, compressed, size);
    if (bytes.size() != size) return std::nullopt;
    return bytes;
}

}  // namespace torc
