#include "engine/format/manifest.h"

#include <fmt/format.h>

#include <cstring>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/crash_point.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr char kMagic[8] = {'T', 'O', 'R', 'C', 'M', 'A', 'N', '1'};
constexpr size_t kBootIdBytes = 40;
constexpr size_t kSegmentBytes = 40;
constexpr size_t kListedTableBytes = 32;
constexpr size_t kFixedBytes = 8 + 4 + 4 + 7 * 8 + kBootIdBytes;
constexpr uint64_t kChecksumSeed = 0x746f72636d616e31ULL;

std::unexpected<Error> damaged(const std::string& path) {
    return fail(ErrorKind::corrupt,
                fmt::format("{}: the manifest is damaged; run `torc check --repair` on the directory, or "
                            "restore a backup",
                            path));
}

}  // namespace

std::string encode_manifest(const Manifest& manifest) {
    std::string bytes(kMagic, sizeof kMagic);
    append_le<uint32_t>(bytes, manifest.version);
    append_le(bytes, static_cast<uint32_t>(manifest.tables.size()));
    for (const uint64_t word :
         {manifest.directory_id, manifest.hash_seed, manifest.next_segment_id, manifest.log_tail_id,
          manifest.sealed_lsn, manifest.highest_lsn, manifest.databases_lsn})
        append_le(bytes, word);
    std::string boot = manifest.boot_id;
    boot.resize(kBootIdBytes);
    bytes += boot;
    append_le(bytes, static_cast<uint32_t>(manifest.databases.size()));
    append_le(bytes, static_cast<uint32_t>(manifest.segments.size()));
    for (const DbId db : manifest.databases) append_le(bytes, static_cast<uint8_t>(db));
    for (const ManifestSegment& segment : manifest.segments) {
        for (const uint64_t word : {segment.id, segment.bytes, segment.lowest_lsn, segment.highest_lsn,
                                    static_cast<uint64_t>(segment.origin)})
            append_le(bytes, word);
    }
    for (const ManifestTable& table : manifest.tables)
        for (const uint64_t word : {table.id, table.bytes, table.watermark, uint64_t{table.shard}})
            append_le(bytes, word);
    append_le(bytes, hash64(bytes, kChecksumSeed));
    return bytes;
}

Result<Manifest> decode_manifest(std::string_view bytes, const std::string& path) {
    if (bytes.size() < kFixedBytes + 16 || std::memcmp(bytes.data(), kMagic, sizeof kMagic) != 0)
        return damaged(path);
    const std::string_view body = bytes.substr(0, bytes.size() - 8);
    if (load_le<uint64_t>(bytes.data() + body.size()) != hash64(body, kChecksumSeed)) return damaged(path);
    ByteReader cursor(body.substr(sizeof kMagic));
    const auto version = cursor.fixed<uint32_t>();
    if (version > kNewestManifest)
        return fail(ErrorKind::refused,
                    fmt::format("{}: format version {}, but this program reads up to {}; start the newer "
                                "program that wrote it",
                                path, version, kNewestManifest));
    const auto tables = cursor.fixed<uint32_t>();
    Manifest manifest;
    manifest.version = version;
    for (uint64_t* word :
         {&manifest.directory_id, &manifest.hash_seed, &manifest.next_segment_id, &manifest.log_tail_id,
          &manifest.sealed_lsn, &manifest.highest_lsn, &manifest.databases_lsn})
        *word = cursor.fixed<uint64_t>();
    const std::string_view boot = cursor.bytes(kBootIdBytes);
    manifest.boot_id = boot.substr(0, boot.find('\0'));
    const auto databases = cursor.fixed<uint32_t>();
    const auto segments = cursor.fixed<uint32_t>();
    const uint64_t lists = databases + segments * uint64_t{kSegmentBytes} + tables * uint64_t{kListedTableBytes};
    if (!cursor.ok() || cursor.left() != lists) return damaged(path);
    for (uint32_t i = 0; i < databases; ++i) manifest.databases.push_back(cursor.fixed<uint8_t>());
    for (uint32_t i = 0; i < segments; ++i) {
        ManifestSegment segment;
        segment.id = cursor.fixed<uint64_t>();
        segment.bytes = cursor.fixed<uint64_t>();
        segment.lowest_lsn = cursor.fixed<uint64_t>();
        segment.highest_lsn = cursor.fixed<uint64_t>();
        segment.origin = static_cast<format::SegmentOrigin>(cursor.fixed<uint64_t>());
        manifest.segments.push_back(segment);
    }
    for (uint32_t i = 0; i < tables; ++i) {
        ManifestTable table;
        for (uint64_t* word : {&table.id, &table.bytes, &table.watermark}) *word = cursor.fixed<uint64_t>();
        const auto shard = cursor.fixed<uint64_t>();
        if (shard >= kShards || (i != 0 && shard <= manifest.tables.back().shard)) return damaged(path);
        table.shard = static_cast<ShardId>(shard);
        manifest.tables.push_back(table);
    }
    return manifest;
}

Result<Manifest> load_manifest(Disk& disk, const std::string& directory) {
    const std::string path = directory + "/" + std::string(kManifestName);
    const auto bytes = read_file(disk, path);
    if (!bytes) return fail(bytes.error());
    return decode_manifest(*bytes, path);
}

Result<void> store_manifest(Disk& disk, const std::string& directory, const Manifest& manifest) {
    TORC_CRASH_POINT("manifest.before_replace");
    auto replaced =
        replace_file(disk, directory + "/" + std::string(kManifestName), encode_manifest(manifest));
    TORC_CRASH_POINT("manifest.after_replace");
    return replaced;
}

}  // namespace torc
