#include "export/function_file.h"

#include <fmt/format.h>

#include <cstring>

#include "base/bytes/coding.h"
#include "rdb/function_payload.h"

namespace torc {
namespace {

// magic, version, payload, which has a checksum of its own
constexpr char kMagic[8] = {'T', 'O', 'R', 'C', 'F', 'U', 'N', 'C'};
constexpr uint32_t kVersion = 1;
constexpr size_t kHeadBytes = sizeof kMagic + 4;

std::string path_of(const std::string& directory) {
    return fmt::format("{}/{}", directory, kFunctionFileName);
}

}  // namespace

Result<std::vector<std::string>> load_function_file(Disk& disk, const std::string& directory) {
    const std::string path = path_of(directory);
    if (!disk.exists(path)) return {};
    const auto bytes = read_file(disk, path);
    if (!bytes) return fail(bytes.error());
    const auto damaged = [&] {
        return fail(
            ErrorKind::corrupt,
            fmt::format(
                "{}: damaged. Restore it from a backup, or move it away: functions are then gone until "
                "they are loaded again",
                path));
    };
    if (bytes->size() < kHeadBytes || std::memcmp(bytes->data(), kMagic, sizeof kMagic) != 0)
        return damaged();
    const auto version = load_le<uint32_t>(bytes->data() + sizeof kMagic);
    if (version > kVersion)
        return fail(ErrorKind::refused, fmt::format("{}: format version {}, but this program reads up to {}",
                                                    path, version, kVersion));
    auto sources = read_functions(std::string_view(*bytes).substr(kHeadBytes));
    if (!sources) return damaged();
    return sources;
}

Result<void> store_function_file(Disk& disk, const std::string& directory,
                                 const std::vector<std::string_view>& sources) {
    std::string bytes(kMagic, sizeof kMagic);
    append_le(bytes, kVersion);
    bytes += dump_functions(sources, true);
    return replace_file(disk, path_of(directory), bytes);
}

}  // namespace torc
