#include "tools/backup/file_copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "engine/format/segment_file.h"
#include "tools/backup/backup_files.h"

namespace torc {
namespace {

/// A hashed byte isn't sent, so it counts as a quarter against the rate limit.
constexpr uint64_t kHashedBytesPerSent = 4;
/// Checking the local copy is paced too, since the node may be on the same machine.
constexpr uint64_t kCheckedBytesPerSent = 8;
constexpr int64_t kLongestNapNs = 100'000'000;

}  // namespace

FileCopier::FileCopier(const CopyContext& context, uint64_t total_bytes, std::function<void()> between_blocks)
    : context_(context),
      total_bytes_(total_bytes),
      between_blocks_(std::move(between_blocks)),
      pacer_(context.bytes_per_second, context.clock.monotonic_ns()) {}

Result<void> FileCopier::copy(ArchiveSource& source, CatalogChain& chain, std::span<const ChainFile> files,
                              const Checksums& known) {
    if (files.empty()) return {};
    const std::string folder = node_folder(context_.directory, chain.node);
    for (const std::string& path : {folder, partial_folder(context_.directory, chain.node)})
        if (auto made = context_.disk.make_directory(path); !made) return made;
    const auto names = context_.disk.list(folder);
    if (!names) return fail(names.error());
    std::map<std::string, std::vector<FileChecksum>> present;
    for (const std::string& stored : *names)
        if (const auto parsed = parse_stored_name(stored)) present[parsed->first].push_back(parsed->second);

    for (const ChainFile& file : files) {
        const Job job{source, chain, file};
        const auto found = find_copy(job, present[file.name], known);
        if (!found) return fail(found.error());
        const std::optional<FileChecksum>& existing = *found;
        const auto checksum = existing ? Result<FileChecksum>(*existing) : fetch(job);
        if (!checksum) return fail(checksum.error());
        chain.checksums[file.name] = *checksum;
    }
    return context_.disk.sync_directory(folder);
}

Result<uint64_t> FileCopier::checksum_on_node(const Job& job) {
    BlockHashes hashes;
    for (uint64_t at = 0; at < job.file.bytes; at += kChecksumBlockBytes) {
        const uint64_t bytes = std::min(kChecksumBlockBytes, job.file.bytes - at);
        const auto hash = job.source.hash(job.chain.chain.id, job.file.name, at, bytes);
        if (!hash) return fail(hash.error());
        hashes.add(*hash);
        if (const auto going = advance(0, bytes / kHashedBytesPerSent); !going) return fail(going.error());
    }
    return hashes.checksum();
}

Result<std::optional<FileChecksum>> FileCopier::find_copy(const Job& job,
                                                          std::span<const FileChecksum> candidates,
                                                          const Checksums& known) {
    std::optional<uint64_t> wanted;
    if (const auto it = known.find(job.file.name); it != known.end()) wanted = it->second.value;
    for (const FileChecksum& candidate : candidates) {
        const std::string path =
            path_in(node_folder(context_.directory, job.chain.node), stored_name(job.file.name, candidate));
        if (!check_file_size(context_.disk, path, job.file.bytes)) continue;
        if (!wanted) {
            const auto checksum = checksum_on_node(job);
            if (!checksum) return fail(checksum.error());
            wanted = *checksum;
        }
        if (wanted != candidate.value) continue;
        const auto intact = verify_file(context_.disk, path, job.file.bytes, candidate.value,
                                        [this](uint64_t bytes) { pace(bytes / kCheckedBytesPerSent); });
        release_cache(path, job.file.bytes);
        if (!intact) {
            context_.on_warning(intact.error().message + ", so it is copied again");
            continue;
        }
        counts_.reused_bytes += job.file.bytes;
        if (const auto going = advance(job.file.bytes, 0); !going) return fail(going.error());
        return std::optional(candidate);
    }
    return std::optional<FileChecksum>();
}

Result<uint64_t> FileCopier::keep_equal_blocks(const Job& job, File& partial, BlockHashes& hashes) {
    std::string block;
    uint64_t at = 0;
    for (; at < job.file.bytes; at += block.size()) {
        block.resize(std::min(kChecksumBlockBytes, job.file.bytes - at));
        const auto read = partial.read_at(at, block);
        if (!read) return fail(read.error());
        if (*read < block.size()) break;
        const auto hash = job.source.hash(job.chain.chain.id, job.file.name, at, block.size());
        if (!hash) return fail(hash.error());
        if (*hash != hash_of_block(block)) break;
        hashes.add(*hash);
        counts_.reused_bytes += block.size();
        if (const auto going = advance(block.size(), block.size() / kHashedBytesPerSent); !going)
            return fail(going.error());
    }
    if (const auto cut = partial.truncate(at); !cut) return fail(cut.error());
    return at;
}

Result<uint64_t> FileCopier::download_block(const Job& job, File& partial, uint64_t offset) {
    const uint64_t end = std::min(offset + kChecksumBlockBytes, job.file.bytes);
    block_.clear();
    for (uint64_t at = offset; at < end; at = offset + block_.size()) {
        const uint64_t bytes = std::min(pacer_.piece_bytes(context_.clock.monotonic_ns()), end - at);
        const auto read = job.source.read(job.chain.chain.id, job.file.name, at, bytes);
        if (!read) return fail(read.error());
        const std::string_view piece = *read;
        if (const auto written = partial.write_at(at, {&piece, 1}); !written) return fail(written.error());
        block_ += piece;
        counts_.copied_bytes += bytes;
        if (const auto going = advance(bytes, bytes); !going) return fail(going.error());
    }
    // This only starts the writing, so the check still finds the block in the cache.
    if (context_.bytes_per_second != 0) partial.will_not_read(offset, end - offset);
    return hash_of_block(block_);
}

/// Returns the file's checksum.
Result<uint64_t> FileCopier::download(const Job& job, const std::string& path) {
    const bool is_begun = context_.disk.exists(path);
    const auto file = is_begun ? context_.disk.open(path, true) : context_.disk.create(path);
    if (!file) return fail(file.error());
    BlockHashes hashes;
    const auto kept = is_begun ? keep_equal_blocks(job, **file, hashes) : Result<uint64_t>(0);
    if (!kept) return fail(kept.error());
    for (uint64_t at = *kept; at < job.file.bytes; at += kChecksumBlockBytes) {
        const auto hash = download_block(job, **file, at);
        if (!hash) return fail(hash.error());
        hashes.add(*hash);
    }
    if (const auto synced = (*file)->sync(); !synced) return fail(synced.error());
    return hashes.checksum();
}

Result<FileChecksum> FileCopier::fetch(const Job& job) {
    const std::string folder = partial_folder(context_.directory, job.chain.node);
    const std::string partial = path_in(folder, job.file.name);
    const auto value = download(job, partial);
    if (!value) return fail(value.error());
    const auto found = find_damage(context_.disk, folder, job.file, job.chain.chain.bases.front().manifest,
                                   [this](uint64_t bytes) { pace(bytes / kCheckedBytesPerSent); });
    release_cache(partial, job.file.bytes);
    if (!found) return fail(found.error());
    const std::optional<std::string>& damage = *found;
    if (job.file.bytes == 0)  // the node's archive has an empty file in place of a missing one
        context_.on_warning(fmt::format("{} is missing on {}, so the backup lacks its keys", job.file.name,
                                        job.chain.address));
    else if (damage)
        context_.on_warning(fmt::format("{} has a damaged file: {}", job.chain.address, *damage));
    const FileChecksum checksum{*value, damage.has_value()};
    const std::string path =
        path_in(node_folder(context_.directory, job.chain.node), stored_name(job.file.name, checksum));
    if (const auto renamed = context_.disk.rename(partial, path); !renamed) return fail(renamed.error());
    ++counts_.copied_files;
    return checksum;
}

void FileCopier::release_cache(const std::string& path, uint64_t bytes) {
    constexpr uint64_t kStepBytes = 4 << 20;  // the kernel keeps a folio that a range cuts
    if (context_.bytes_per_second == 0) return;
    const auto file = context_.disk.open(path, false);
    for (uint64_t at = 0; file && at < bytes; at += kStepBytes) {
        (*file)->will_not_read(at, kStepBytes);
        pace(Pacer::kMinPieceBytes);
    }
}

Result<void> FileCopier::advance(uint64_t done_bytes, uint64_t transferred_bytes) {
    done_bytes_ += done_bytes;
    context_.on_progress(done_bytes_, total_bytes_);
    pace(transferred_bytes);
    if (context_.is_stopped()) return fail(ErrorKind::refused, "interrupted");
    return {};
}

void FileCopier::pace(uint64_t transferred_bytes) {
    int64_t now_ns = context_.clock.monotonic_ns();
    const int64_t until_ns = pacer_.spend(transferred_bytes, now_ns);
    between_blocks_();
    for (; now_ns < until_ns && !context_.is_stopped(); now_ns = context_.clock.monotonic_ns()) {
        std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(until_ns - now_ns, kLongestNapNs)));
        between_blocks_();
    }
}

}  // namespace torc
