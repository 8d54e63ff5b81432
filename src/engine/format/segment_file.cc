#include "engine/format/segment_file.h"

#include <fmt/format.h>

#include <array>
#include <cstring>

#include "base/hashing/hash.h"
#include "base/text/ascii.h"
#include "engine/format/own_files.h"

namespace torc {
namespace {

using format::SegmentHeader;

constexpr size_t kIdDigits = 16;
constexpr std::string_view kSegmentSuffix = ".seg";
constexpr std::string_view kHintSuffix = ".hint";
constexpr std::string_view kGoneSuffix = ".gone";

std::optional<uint64_t> id_before(std::string_view name, std::string_view suffix) {
    if (name.size() != kIdDigits + suffix.size() || !name.ends_with(suffix)) return std::nullopt;
    const std::string_view id = name.substr(0, kIdDigits);
    return is_file_id(id) ? parse_digits<uint64_t>(id, 16) : std::nullopt;
}

uint32_t header_checksum(const SegmentHeader& header) {
    return checksum32({reinterpret_cast<const char*>(&header), offsetof(SegmentHeader, checksum)});
}

}  // namespace

std::string segment_file_name(uint64_t id) {
    return fmt::format("{:016x}{}", id, kSegmentSuffix);
}
std::string hint_file_name(uint64_t id) {
    return fmt::format("{:016x}{}", id, kHintSuffix);
}
std::string gone_file_name(uint64_t id) {
    return fmt::format("{:016x}{}", id, kGoneSuffix);
}
std::optional<uint64_t> segment_id_of(std::string_view name) {
    return id_before(name, kSegmentSuffix);
}
std::optional<uint64_t> hint_id_of(std::string_view name) {
    return id_before(name, kHintSuffix);
}
std::optional<uint64_t> gone_id_of(std::string_view name) {
    return id_before(name, kGoneSuffix);
}

std::string encode_segment_header(uint64_t segment_id, uint64_t directory_id, format::SegmentOrigin origin,
                                  Lsn base_lsn, uint64_t previous_id) {
    SegmentHeader header{};
    std::memcpy(header.magic, format::kSegmentMagic, sizeof header.magic);
    header.version = format::kVersion;
    header.origin = static_cast<uint8_t>(origin);
    header.segment_id = segment_id;
    header.directory_id = directory_id;
    header.base_lsn = base_lsn;
    header.previous_id = previous_id;
    header.checksum = header_checksum(header);
    return {reinterpret_cast<const char*>(&header), sizeof header};
}

Result<SegmentHeader> read_segment_header(const File& file, const std::string& path, uint64_t directory_id) {
    std::array<char, sizeof(SegmentHeader)> bytes{};
    const auto read = file.read_at(0, bytes);
    if (!read) return fail(read.error());
    SegmentHeader header;
    std::memcpy(&header, bytes.data(), sizeof header);
    if (*read < sizeof header || std::memcmp(header.magic, format::kSegmentMagic, sizeof header.magic) != 0 ||
        header.checksum != header_checksum(header))
        return fail(ErrorKind::corrupt, fmt::format("{}: the segment's header is damaged", path));
    if (header.version > format::kVersion)
        return fail(ErrorKind::refused,
                    fmt::format("{}: format version {}, but this program reads up to {}; start the newer "
                                "program that wrote it",
                                path, header.version, format::kVersion));
    if (header.directory_id != directory_id)
        return fail(ErrorKind::refused,
                    fmt::format("{}: belongs to another data directory; move it away", path));
    return header;
}

}  // namespace torc
