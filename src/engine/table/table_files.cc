#include "engine/table/table_files.h"

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "engine/format/segment_file.h"

namespace torc {

std::string TableFiles::path_of(uint64_t id) const {
    return path_in(options_.directory, table_file_name(id));
}

uint64_t TableFiles::checksum_seed(uint64_t id) const {
    char bytes[sizeof id];
    store_le(bytes, id);
    return hash64({bytes, sizeof bytes}, options_.directory_id);
}

void TableFiles::set_max_open_files(size_t count) {
    OpenFiles closed;
    const std::lock_guard guard(mutex_);
    options_.max_open_files = count;
    closed = take_above(count);
}

size_t TableFiles::remove_retired() {
    std::vector<uint64_t> ids;
    {
        const std::lock_guard guard(mutex_);
        ids.swap(retired_);
    }
    const size_t removed = std::erase_if(ids, [this](uint64_t id) {
        if (id < kept_below_) return false;
        const auto result = disk_.remove(path_of(id));
        return result || result.error().kind == ErrorKind::not_found;
    });
    const std::lock_guard guard(mutex_);
    retired_.insert(retired_.end(), ids.begin(), ids.end());
    return removed;
}

TableFileStats TableFiles::stats() const {
    const std::lock_guard guard(mutex_);
    return {.memory_bytes = static_cast<uint64_t>(memory_bytes_.load(std::memory_order_relaxed)),
            .open_files = open_.size(),
            .file_opens = file_opens_.load(std::memory_order_relaxed),
            .block_reads = block_reads_.load(std::memory_order_relaxed),
            .useless_reads = useless_reads_.load(std::memory_order_relaxed)};
}

std::shared_ptr<File> TableFiles::cached(uint64_t id) {
    const std::lock_guard guard(mutex_);
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return nullptr;
    open_.splice(open_.begin(), open_, found->second);
    return found->second->second;
}

Result<std::shared_ptr<File>> TableFiles::open(uint64_t id) {
    if (auto file = cached(id)) return file;
    auto opened = disk_.open(path_of(id), false);
    if (!opened && opened.error().kind == ErrorKind::refused) {
        // The process may be out of descriptors, and ours can be spared.
        OpenFiles closed;
        {
            const std::lock_guard guard(mutex_);
            closed = take_above(open_.size() / 2);
        }
        closed.clear();
        opened = disk_.open(path_of(id), false);
    }
    if (!opened) return fail(opened.error());
    file_opens_.fetch_add(1, std::memory_order_relaxed);
    std::shared_ptr<File> file = std::move(*opened);
    OpenFiles closed;
    const std::lock_guard guard(mutex_);
    if (!by_id_.contains(id)) {
        open_.emplace_front(id, file);
        by_id_.emplace(id, open_.begin());
        closed = take_above(options_.max_open_files);
    }
    return file;
}

void TableFiles::forget(uint64_t id, bool is_retired) {
    OpenFiles closed;
    const std::lock_guard guard(mutex_);
    if (const auto found = by_id_.find(id); found != by_id_.end()) {
        closed.splice(closed.end(), open_, found->second);
        by_id_.erase(found);
    }
    if (is_retired) retired_.push_back(id);
}

void TableFiles::count_bytes(int64_t change) {
    memory_bytes_.fetch_add(change, std::memory_order_relaxed);
    if (options_.count_bytes) options_.count_bytes(change);
}

TableFiles::OpenFiles TableFiles::take_above(size_t count) {
    OpenFiles taken;
    while (open_.size() > count) {
        by_id_.erase(open_.back().first);
        taken.splice(taken.end(), open_, std::prev(open_.end()));
    }
    return taken;
}

}  // namespace torc
