// The segments and tables in a backup directory: their paths, their checks, and the removal of unused ones.
// catalog.h shows the layout. All calls block on the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/io/disk.h"
#include "base/result.h"
#include "tools/backup/catalog.h"

namespace torc {

/// Called with the number of bytes that were read since the last call.
using OnBytesRead = std::function<void(uint64_t)>;

enum class CheckDepth : uint8_t { sizes, contents };

/// The number that the hexadecimal digits at the start of the text spell; 0 if there are none.
uint64_t leading_hex(std::string_view text);

std::string node_folder(const std::string& directory, uint64_t node);
std::string partial_folder(const std::string& directory, uint64_t node);
/// "<id>-<checksum>.seg", or "<id>-<checksum>-damaged.seg", for the data directory's "<id>.seg".
std::string stored_name(std::string_view name, const FileChecksum& checksum);
/// Returns the name in the data directory for such a name, and nothing for other names.
std::optional<std::pair<std::string, FileChecksum>> parse_stored_name(std::string_view stored);
/// The chain must have a checksum for the name.
std::string stored_path(const std::string& directory, const CatalogChain& chain, const std::string& name);

/// corrupt: the file is missing or has another size. The message names it, as in the next.
Result<void> check_file_size(Disk& disk, const std::string& path, uint64_t bytes);
/// Reads the whole file. corrupt: it is missing, has another size, or fails the checksum.
Result<void> verify_file(Disk& disk, const std::string& path, uint64_t bytes, uint64_t checksum,
                         const OnBytesRead& on_read = {});

/// Checks each record of a segment or table that lies in `folder` under its own name. Returns a sentence
/// about the first damage, or nothing. `manifest` is any one of the file's data directory. `on_read` is
/// called about every 256 KB.
Result<std::optional<std::string>> find_damage(Disk& disk, const std::string& folder, const ChainFile& file,
                                               const Manifest& manifest, const OnBytesRead& on_read);

/// Removes the files that the catalog doesn't name, and unfinished ones, except those of `spared_nodes`.
/// Files with other names than ours stay. Returns the number of bytes.
Result<uint64_t> remove_unused_files(Disk& disk, const std::string& directory, const Catalog& catalog,
                                     const std::set<uint64_t>& spared_nodes);

}  // namespace torc
