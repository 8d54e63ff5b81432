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
    return {.memory_bytes = static_cast<uint64_t>(memory_bytes_.load(std::memory_order_relaxed)),
            .block_reads = block_reads_.load(std::memory_order_relaxed),
            .useless_reads = useless_reads_.load(std::memory_order_relaxed)};
}

void TableFiles::retire(uint64_t id) {
    const std::lock_guard guard(mutex_);
    retired_.push_back(id);
}

void TableFiles::count_bytes(int64_t change) {
    memory_bytes_.fetch_add(change, std::memory_order_relaxed);
    if (options_.count_bytes) options_.count_bytes(change);
}

}  // namespace torc
