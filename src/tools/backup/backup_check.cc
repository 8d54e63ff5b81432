#include "tools/backup/backup_check.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "tools/backup/backup_files.h"

namespace torc {
namespace {

/// Ends the chain before its first bad file. False if nothing of it is left.
bool cut_before_bad_file(const std::string& directory, CatalogChain& entry,
                         const std::set<std::string>& bad) {
    const auto is_bad = [&](const ChainFile& file) {
        return bad.contains(stored_path(directory, entry, file.name));
    };
    Chain& chain = entry.chain;
    for (const ChainBase& base : chain.bases)
        if (std::ranges::any_of(files_of(base), is_bad)) return false;
    const auto first_bad = std::ranges::find_if(chain.log, is_bad, file_of);
    if (first_bad != chain.log.end())
        chain.until_ms = std::min(chain.until_ms, ms_of_lsn(first_bad->lowest_lsn) - 1);
    return true;
}

}  // namespace

BackupFindings check_backup(Disk& disk, const std::string& directory, const Catalog& catalog,
                            CheckDepth depth, const std::function<void(uint64_t, uint64_t)>& on_progress) {
    std::map<std::string, std::pair<uint64_t, FileChecksum>> files;  // size and checksum by path
    for (const CatalogChain& entry : catalog.chains)
        for (const ChainFile& file : entry.chain.files())
            files[stored_path(directory, entry, file.name)] = {file.bytes, entry.checksums.at(file.name)};
    BackupFindings findings;
    findings.files = files.size();
    for (const auto& [path, file] : files) findings.bytes += file.first;

    uint64_t done_bytes = 0;
    const OnBytesRead on_read = [&](uint64_t bytes) { on_progress(done_bytes += bytes, findings.bytes); };
    std::set<std::string> bad;
    for (const auto& [path, file] : files) {
        const auto& [bytes, checksum] = file;
        const auto intact = depth == CheckDepth::sizes
                                ? check_file_size(disk, path, bytes)
                                : verify_file(disk, path, bytes, checksum.value, on_read);
        if (!intact) {
            bad.insert(path);
            findings.problems.push_back(intact.error().message);
        } else if (checksum.has_damage) {
            findings.problems.push_back(
                path + (bytes == 0 ? ": the file was missing on the node"
                                   : ": some of its records were already damaged on the node"));
        }
    }
    findings.intact = {catalog.number, catalog.is_cluster, catalog.source_id, {}};
    for (CatalogChain entry : catalog.chains)
        if (cut_before_bad_file(directory, entry, bad)) findings.intact.chains.push_back(std::move(entry));
    return findings;
}

}  // namespace torc
