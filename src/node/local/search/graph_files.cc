#include "node/local/search/graph_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/io/log.h"
#include "commands/search/index_definitions.h"

namespace torc {

std::string GraphFiles::path_of(const KeptIndex& kept) const {
    return fmt::format("{}/{:016x}", folder_, digest_of(kept.definition()));
}

void GraphFiles::load(const IndexSet& set, uint64_t max_bytes) {
    for (const auto& kept : set.serving()) {
        const std::string path = path_of(*kept);
        const std::shared_ptr<CountedIndex> contents = kept->contents();
        if (contents == nullptr || !disk_.exists(path)) continue;
        const auto file = disk_.open(path, false);
        uint64_t offset = 0;
        const auto read = [&](std::span<char> into) {
            return (*file)->read_at(std::exchange(offset, offset + into.size()), into) == into.size();
        };
        if (file && contents->load_graphs(read, max_bytes))
            log_notice("The vectors of a search index keep their graph from {}", path);
        else
            log_warning("{} can't be used, so the vectors of its search index are linked again", path);
        contents->count_bytes();
        max_bytes -= std::min(max_bytes, contents->figures().bytes);
    }
}

uint64_t GraphFiles::unsaved_changes(const KeptIndex& kept) const {
    const auto saved = saved_.find(path_of(kept));
    const bool is_saved = saved != saved_.end() && saved->second.first_generation == kept.first_generation;
    return kept.is_built() && !kept.is_retired.load()
               ? kept.figures().graph_changes - (is_saved ? saved->second.graph_changes : 0)
               : 0;
}

void GraphFiles::save_if_due(const IndexSet& set) {
    constexpr uint64_t kMinChanges = 10'000;
    constexpr int64_t kPauseNs = 60'000'000'000;
    const std::unique_lock guard(mutex_, std::try_to_lock);
    if (!guard) return;
    if (std::exchange(cleaned_generation_, set.generation()) != set.generation()) remove_others(set);
    if (clock_.monotonic_ns() < next_save_ns_) return;
    for (const auto& kept : set.serving()) {
        const SearchIndex::Figures figures = kept->figures();
        const uint64_t due_changes = std::max(kMinChanges, figures.documents / 4);
        if (figures.graph_changes < due_changes || unsaved_changes(*kept) < due_changes) continue;
        save(*kept);
        next_save_ns_ = clock_.monotonic_ns() + kPauseNs;
    }
}

void GraphFiles::save_all(const IndexSet& set) {
    const std::lock_guard guard(mutex_);
    remove_others(set);
    for (const auto& kept : set.serving())
        if (unsaved_changes(*kept) != 0) save(*kept);
}

/// The file isn't synced, because its checksum finds what a power loss leaves.
void GraphFiles::save(const KeptIndex& kept) {
    const std::string path = path_of(kept), draft = path + ".tmp";
    const Saved saved{kept.first_generation, kept.figures().graph_changes};
    const std::shared_ptr<CountedIndex> contents = kept.contents();
    if (contents == nullptr) return;
    const Result<void> written = write(*contents, draft).and_then([&] { return disk_.rename(draft, path); });
    if (written) {
        saved_[path] = saved;
        return;
    }
    (void)disk_.remove(draft);
    trouble_.say("The graph of a search index can't be saved, so the next start takes longer: " +
                 written.error().message);
}

/// The log needs a nearly full disk more than a cache does.
Result<void> GraphFiles::write(const SearchIndex& index, const std::string& path) {
    if (auto made = disk_.make_directory(folder_); !made) return made;
    if (disk_.free_bytes(folder_).value_or(UINT64_MAX) / 4 < index.figures().bytes)
        return fail(ErrorKind::no_space, "the disk has too little room");
    const auto file = create_anew(disk_, path);
    if (!file) return fail(file.error());
    uint64_t offset = 0;
    return index.save_graphs([&](std::string_view piece) {
        return (*file)->write_at(std::exchange(offset, offset + piece.size()), {&piece, 1});
    });
}

void GraphFiles::remove_others(const IndexSet& set) {
    if (!disk_.exists(folder_)) return;
    std::set<std::string> kept_paths;
    for (const auto& kept : set.serving()) kept_paths.insert(path_of(*kept));
    for (const std::string& name : disk_.list(folder_).value_or(std::vector<std::string>()))
        if (const std::string path = folder_ + "/" + name; !kept_paths.contains(path))
            (void)disk_.remove(path);
    std::erase_if(saved_, [&](const auto& saved) { return !kept_paths.contains(saved.first); });
}

}  // namespace torc
