#include "engine/archive/envelope.h"

#include <fmt/format.h>

#include <cstdint>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr uint32_t kEnvelopeVersion = 1;

}  // namespace

std::string wrap_in_envelope(std::string_view magic, std::string_view body) {
    std::string bytes(magic);
    append_le(bytes, kEnvelopeVersion);
    bytes += body;
    append_le(bytes, hash64(bytes, 0));
    return bytes;
}

Result<std::string_view> open_envelope(std::string_view magic, std::string_view bytes,
                                       const std::string& path) {
    const size_t head = magic.size() + sizeof kEnvelopeVersion;
    if (bytes.size() < head + sizeof(uint64_t) || !bytes.starts_with(magic))
        return fail(ErrorKind::corrupt, path + ": damaged or cut short");
    const std::string_view summed = bytes.substr(0, bytes.size() - sizeof(uint64_t));
    if (load_le<uint64_t>(bytes.data() + summed.size()) != hash64(summed, 0))
        return fail(ErrorKind::corrupt, path + ": damaged or cut short");
    if (const auto version = load_le<uint32_t>(bytes.data() + magic.size()); version > kEnvelopeVersion)
        return fail(ErrorKind::refused, fmt::format("{}: format version {}, but this program reads up to {}",
                                                    path, version, kEnvelopeVersion));
    return summed.substr(head);
}

}  // namespace torc
