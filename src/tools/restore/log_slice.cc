#include "tools/restore/log_slice.h"

#include <filesystem>
#include <set>
#include <vector>

#include "engine/format/hint_file.h"
#include "engine/format/segment_file.h"
#include "engine/table/table_format.h"
#include "tools/restore/scratch_directory.h"

namespace torc {
namespace {

struct SlotSpan {
    unsigned first = 0, end = 0;
    bool is_for_pages_only = false;
};

/// In the order of a hint file, which ends with the records that have no key.
std::vector<SlotSpan> spans_of_slice(ShardRange shards, const std::set<unsigned>& homes) {
    std::vector<SlotSpan> spans;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        const bool is_own = shards.contains(shard);
        if (!is_own && !homes.contains(shard)) continue;
        const unsigned first = shard * kSlotsPerShard, end = first + kSlotsPerShard;
        if (!spans.empty() && spans.back().end == first && spans.back().is_for_pages_only != is_own)
            spans.back().end = end;
        else
            spans.push_back({first, end, !is_own});
    }
    spans.push_back({kNoSlot, kNoSlot + 1U});
    return spans;
}

Result<void> append_span(const HintFile& file, SlotSpan span, std::vector<format::HintEntry>& entries) {
    format::HintBlock block{};
    uint64_t number = 0;
    for (uint64_t high = file.blocks(); number < high;) {
        const uint64_t middle = number + (high - number) / 2;
        if (auto read = file.read_blocks(middle, {&block, 1}); !read) return read;
        if (block.entries[block.count - 1].slot < span.first)
            number = middle + 1;
        else
            high = middle;
    }
    for (; number < file.blocks(); ++number) {
        if (auto read = file.read_blocks(number, {&block, 1}); !read) return read;
        for (const format::HintEntry& entry : std::span(block.entries, block.count)) {
            if (entry.slot >= span.end) return {};
            if (entry.slot >= span.first && (!span.is_for_pages_only || holds_pages(entry.space())))
                entries.push_back(entry);
        }
    }
    return {};
}

/// Returns false, and adds nothing, if the segment has no record in the spans.
Result<bool> slice_segment(const CutLog& log, uint64_t id, const std::vector<SlotSpan>& spans,
                           const std::string& directory) {
    const std::string hints = hint_file_name(id), segment = segment_file_name(id);
    const uint64_t directory_id = log.manifest.directory_id;
    const auto file = HintFile::open(scratch_disk(), path_in(log.directory, hints), id, directory_id);
    if (!file) return fail(file.error());
    std::vector<format::HintEntry> entries;
    for (const SlotSpan& span : spans)
        if (const auto read = append_span(**file, span, entries); !read) return fail(read.error());
    if (entries.empty()) return false;
    auto done =
        write_hint_file(scratch_disk(), path_in(directory, hints), (*file)->summary(), directory_id, entries);
    if (done) done = link_into(directory, segment, path_in(log.directory, segment));
    if (!done) return fail(done.error());
    return true;
}

}  // namespace

Result<void> slice_log(const CutLog& log, ShardRange shards, const std::string& directory) {
    std::error_code error;
    std::filesystem::remove_all(directory, error);
    if (error) return fail(ErrorKind::io, directory + ": " + error.message());
    if (auto made = scratch_disk().make_directory(directory); !made) return made;
    std::set<unsigned> homes;
    for (const auto& [of_key, home] : log.homes)
        if (shards.contains(of_key)) homes.insert(home);

    Manifest manifest = log.manifest;
    std::erase_if(manifest.tables, [&](const ManifestTable& table) {
        return !shards.contains(table.shard) && !homes.contains(table.shard);
    });
    for (const ManifestTable& table : manifest.tables) {
        const std::string name = table_file_name(table.id);
        if (auto linked = link_into(directory, name, path_in(log.directory, name)); !linked) return linked;
    }
    manifest.segments.clear();
    const std::vector<SlotSpan> spans = spans_of_slice(shards, homes);
    for (const ManifestSegment& segment : log.manifest.segments) {
        const auto is_needed = slice_segment(log, segment.id, spans, directory);
        if (!is_needed) return fail(is_needed.error());
        if (*is_needed) manifest.segments.push_back(segment);
    }
    return store_manifest(scratch_disk(), directory, manifest);
}

}  // namespace torc
