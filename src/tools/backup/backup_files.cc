#include "tools/backup/backup_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <vector>

#include "engine/archive/file_checksum.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scan.h"
#include "engine/format/segment_scanner.h"
#include "engine/table/table_verifier.h"

namespace torc {
namespace {

constexpr size_t kIdDigits = 16;
constexpr std::string_view kPartialName = "partial";

constexpr uint64_t kCheckStepBytes = 256 << 10;

using Damage = std::optional<std::string>;

bool is_segment_or_table(std::string_view name) {
    return segment_id_of(name) || table_id_of(name);
}

Result<std::unique_ptr<File>> open_with_size(Disk& disk, const std::string& path, uint64_t bytes) {
    auto file = disk.open(path, false);
    if (!file && file.error().kind == ErrorKind::not_found)
        return fail(ErrorKind::corrupt, path + ": missing");
    if (!file) return file;
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    if (*size != bytes)
        return fail(ErrorKind::corrupt, fmt::format("{}: has {} bytes instead of {}", path, *size, bytes));
    return file;
}

Result<Damage> damage_or_error(const Error& error) {
    if (error.kind == ErrorKind::corrupt) return Damage(error.message);
    return fail(error);
}

/// Finds the first of scan_segment()'s flaws, in small steps and without listing the records.
Result<Damage> find_segment_damage(Disk& disk, const std::string& folder, const ChainFile& segment,
                                   const Manifest& manifest, const OnBytesRead& on_read) {
    using Flaw = SegmentFlaw::Kind;
    const auto file = disk.open(path_in(folder, segment.name), false);
    if (!file) return fail(file.error());
    const auto header = read_segment_header(**file, segment.name, manifest.directory_id);
    if (!header) return damage_or_error(header.error());
    SegmentScanner scanner(**file, manifest.directory_id, kSegmentHeaderBytes, segment.bytes, false);
    Lsn last_lsn = 0;
    for (uint64_t reported = 0;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return Damage();
        const auto damage = [&](Flaw kind) {
            return Damage(describe({kind, step->offset, step->size, step->offset, last_lsn}, segment.name));
        };
        const RecordView& record = step->record;
        if (step->kind == SegmentScanner::Kind::gap) return damage(Flaw::gap);
        if (record.cut || step->offset + step->size + record.batch_bytes > segment.bytes)
            return damage(Flaw::cut);
        if (record.value_damaged) return damage(Flaw::damaged);
        last_lsn = record.lsn;
        if (step->offset - reported < kCheckStepBytes) continue;
        on_read(step->offset - reported);
        reported = step->offset;
    }
}

Result<Damage> find_table_damage(Disk& disk, const std::string& folder, uint64_t id, const Manifest& manifest,
                                 const OnBytesRead& on_read) {
    TableFiles files(disk, {folder, manifest.directory_id, manifest.hash_seed});
    const auto table = Table::open(files, id);
    if (!table) return damage_or_error(table.error());
    TableVerifier verifier(*table);
    for (;; on_read(kCheckStepBytes)) {
        const auto has_more = verifier.step(kCheckStepBytes);
        if (!has_more) return fail(has_more.error());
        if (!*has_more) break;
    }
    const TableFindings& found = verifier.findings();
    const bool has_lost_data =
        !found.damaged_blocks.empty() || found.damaged_values != 0 || !(*table)->footer().damage.empty();
    return has_lost_data ? Damage(table_file_name(id) + ": has damaged blocks or values") : Damage();
}

/// The nodes that have a folder in `parent`.
std::vector<uint64_t> nodes_with_folder(Disk& disk, const std::string& parent) {
    std::vector<uint64_t> nodes;
    for (const std::string& name : disk.list(parent).value_or(std::vector<std::string>()))
        if (path_in(parent, name) == node_folder(parent, leading_hex(name)))
            nodes.push_back(leading_hex(name));
    return nodes;
}

/// Returns the bytes removed. An empty folder is removed too.
Result<uint64_t> remove_files_if(Disk& disk, const std::string& folder,
                                 const std::function<bool(const std::string&)>& is_unused) {
    const auto names = disk.list(folder);
    if (!names) return fail(names.error());
    uint64_t bytes = 0;
    size_t left = names->size();
    for (const std::string& name : *names) {
        if (!is_unused(name)) continue;
        if (const auto file = disk.open(path_in(folder, name), false)) bytes += (*file)->size().value_or(0);
        if (const auto removed = disk.remove(path_in(folder, name)); !removed) return fail(removed.error());
        --left;
    }
    if (left == 0) (void)disk.remove(folder);
    return bytes;
}

}  // namespace

uint64_t leading_hex(std::string_view text) {
    uint64_t value = 0;
    std::from_chars(text.begin(), text.end(), value, 16);
    return value;
}

std::string node_folder(const std::string& directory, uint64_t node) {
    return fmt::format("{}/{:016x}", directory, node);
}

std::string partial_folder(const std::string& directory, uint64_t node) {
    return node_folder(path_in(directory, kPartialName), node);
}

std::string stored_name(std::string_view name, const FileChecksum& checksum) {
    return fmt::format("{}-{:016x}{}{}", name.substr(0, kIdDigits), checksum.value,
                       checksum.has_damage ? "-damaged" : "", name.substr(kIdDigits));
}

std::optional<std::pair<std::string, FileChecksum>> parse_stored_name(std::string_view stored) {
    const size_t dot = stored.rfind('.');
    if (dot == std::string_view::npos || dot <= 2 * kIdDigits) return std::nullopt;
    std::string name = fmt::format("{}{}", stored.substr(0, kIdDigits), stored.substr(dot));
    const FileChecksum checksum{leading_hex(stored.substr(kIdDigits + 1, kIdDigits)),
                                dot > 2 * kIdDigits + 1};
    if (!is_segment_or_table(name) || stored_name(name, checksum) != stored) return std::nullopt;
    return std::pair(std::move(name), checksum);
}

std::string stored_path(const std::string& directory, const CatalogChain& chain, const std::string& name) {
    return path_in(node_folder(directory, chain.node), stored_name(name, chain.checksums.at(name)));
}

Result<void> check_file_size(Disk& disk, const std::string& path, uint64_t bytes) {
    const auto file = open_with_size(disk, path, bytes);
    return file ? Result<void>() : fail(file.error());
}

Result<void> verify_file(Disk& disk, const std::string& path, uint64_t bytes, uint64_t checksum,
                         const OnBytesRead& on_read) {
    const auto file = open_with_size(disk, path, bytes);
    if (!file) return fail(file.error());
    BlockHashes hashes;
    std::string block;
    for (uint64_t at = 0; at < bytes; at += block.size()) {
        block.resize(std::min(kChecksumBlockBytes, bytes - at));
        const auto read = (*file)->read_at(at, block);
        if (!read) return fail(read.error());
        hashes.add(hash_of_block(std::string_view(block).substr(0, *read)));
        if (on_read) on_read(block.size());
    }
    if (hashes.checksum() != checksum) return fail(ErrorKind::corrupt, path + ": fails its checksum");
    return {};
}

Result<Damage> find_damage(Disk& disk, const std::string& folder, const ChainFile& file,
                           const Manifest& manifest, const OnBytesRead& on_read) {
    if (const auto table = table_id_of(file.name))
        return find_table_damage(disk, folder, *table, manifest, on_read);
    return find_segment_damage(disk, folder, file, manifest, on_read);
}

Result<uint64_t> remove_unused_files(Disk& disk, const std::string& directory, const Catalog& catalog,
                                     const std::set<uint64_t>& spared_nodes) {
    std::set<std::string> used;
    for (const CatalogChain& chain : catalog.chains)
        for (const auto& [name, checksum] : chain.checksums) used.insert(stored_path(directory, chain, name));
    uint64_t bytes = 0;
    for (const uint64_t node : nodes_with_folder(disk, directory)) {
        if (spared_nodes.contains(node)) continue;
        const std::string folder = node_folder(directory, node);
        const auto removed = remove_files_if(disk, folder, [&](const std::string& name) {
            return parse_stored_name(name) && !used.contains(path_in(folder, name));
        });
        if (!removed) return fail(removed.error());
        bytes += *removed;
    }
    for (const uint64_t node : nodes_with_folder(disk, path_in(directory, kPartialName))) {
        if (spared_nodes.contains(node)) continue;
        const auto removed = remove_files_if(disk, partial_folder(directory, node), is_segment_or_table);
        if (!removed) return fail(removed.error());
        bytes += *removed;
    }
    if (const std::string partial = path_in(directory, kPartialName); disk.list(partial))
        (void)disk.remove(partial);  // if it is empty
    return bytes;
}

}  // namespace torc
