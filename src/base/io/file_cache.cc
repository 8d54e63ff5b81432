#include "base/io/file_cache.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace torc {

struct FileCache::Entry {
    Entry(std::string its_path, bool is_writable) : path(std::move(its_path)), writable(is_writable) {}

    bool is_synced() const { return !is_changing && synced_changes == changes; }

    const std::string path;
    const bool writable;
    std::shared_ptr<File> file;  // null while it is closed
    bool is_pinned = false;      // the path no longer leads to the file
    Entries::iterator position;  // in closable_, while the file is open and not pinned
    bool is_changing = false;
    uint64_t changes = 0;  // finished ones
    uint64_t synced_changes = 0;

    /// The kernel reports an error to only one of two concurrent syncs. Taken before FileCache::mutex_.
    std::mutex sync_mutex;
    Result<void> closing_sync;  // under sync_mutex; the owner hasn't seen this result
};

class FileCache::CachedFile final : public File {
  public:
    CachedFile(FileCache& cache, std::shared_ptr<Entry> entry) : cache_(cache), entry_(std::move(entry)) {}
    ~CachedFile() override { cache_.forget(entry_); }

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        return change([&](File& file) { return file.write_at(offset, pieces); });
    }
    Result<void> truncate(uint64_t size) override {
        return change([&](File& file) { return file.truncate(size); });
    }
    Result<void> allocate(uint64_t size) override {
        return change([&](File& file) { return file.allocate(size); });
    }
    Result<void> sync() override {
        const auto file = cache_.reopened(entry_);
        if (!file) return fail(file.error());
        const std::lock_guard guard(entry_->sync_mutex);
        if (!entry_->closing_sync) return std::exchange(entry_->closing_sync, {});
        return cache_.sync(*entry_, **file);
    }
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        const auto file = cache_.reopened(entry_);
        return file ? (*file)->read_at(offset, into) : fail(file.error());
    }
    Result<uint64_t> size() const override {
        const auto file = cache_.reopened(entry_);
        return file ? (*file)->size() : fail(file.error());
    }
    bool try_read_at(uint64_t offset, std::span<char> into) const override {
        const auto file = cache_.if_open(*entry_);
        return file != nullptr && file->try_read_at(offset, into);
    }
    void will_read(uint64_t offset, uint64_t bytes) const override {
        if (const auto file = cache_.if_open(*entry_)) file->will_read(offset, bytes);
    }
    void will_not_read(uint64_t offset, uint64_t bytes) const override {
        if (const auto file = cache_.if_open(*entry_)) file->will_not_read(offset, bytes);
    }

  private:
    template <class Change>
    Result<void> change(Change call) {
        std::unique_lock lock(cache_.mutex_);
        entry_->is_changing = true;
        lock.unlock();
        const auto file = cache_.reopened(entry_);
        Result<void> changed = file ? call(**file) : fail(file.error());
        lock.lock();
        entry_->is_changing = false;
        ++entry_->changes;
        return changed;
    }

    FileCache& cache_;
    const std::shared_ptr<Entry> entry_;
};

template <class Call>
auto FileCache::with_descriptor(Call call) {
    auto result = call();
    if (result || result.error().kind != ErrorKind::refused) return result;
    std::unique_lock lock(mutex_);
    const size_t kept = pinned_ + closable_.size() / 2;
    lock.unlock();
    close_above(kept);
    return call();
}

void FileCache::set_limit(size_t descriptors) {
    {
        const std::lock_guard guard(mutex_);
        limit_ = descriptors;
    }
    close_above(descriptors);
}

Result<std::unique_ptr<File>> FileCache::create(const std::string& path) {
    return add(with_descriptor([&] { return disk_.create(path); }), path, true);
}

Result<std::unique_ptr<File>> FileCache::open(const std::string& path, bool writable) {
    return add(with_descriptor([&] { return disk_.open(path, writable); }), path, writable);
}

Result<void> FileCache::remove(const std::string& path) {
    if (auto pinned = pin(path); !pinned) return pinned;
    return disk_.remove(path);
}

Result<void> FileCache::rename(const std::string& from, const std::string& to) {
    if (auto pinned = pin(from); !pinned) return pinned;
    if (auto pinned = pin(to); !pinned) return pinned;
    return disk_.rename(from, to);
}

Result<std::vector<std::string>> FileCache::list(const std::string& directory) {
    return with_descriptor([&] { return disk_.list(directory); });
}

Result<void> FileCache::sync_directory(const std::string& path) {
    return with_descriptor([&] { return disk_.sync_directory(path); });
}

Result<std::unique_ptr<File>> FileCache::add(Result<std::unique_ptr<File>> file, const std::string& path,
                                             bool writable) {
    if (!file) return file;
    const auto entry = std::make_shared<Entry>(path, writable);
    entry->file = std::move(*file);
    entry->changes = writable ? 1 : 0;  // an earlier process may have left unsynced writes
    {
        const std::lock_guard guard(mutex_);
        entry->position = closable_.insert(closable_.begin(), entry);
        by_path_.emplace(path, entry);
    }
    close_above(SIZE_MAX);
    return std::make_unique<CachedFile>(*this, entry);
}

void FileCache::forget(const std::shared_ptr<Entry>& entry) {
    std::shared_ptr<File> closed;  // after the mutex is released
    const std::lock_guard guard(mutex_);
    closed = std::move(entry->file);
    if (std::exchange(entry->is_pinned, true)) {
        pinned_ -= closed != nullptr ? 1 : 0;
        return;
    }
    if (closed != nullptr) closable_.erase(entry->position);
    auto listed = by_path_.lower_bound(entry->path);
    while (listed->second != entry) ++listed;
    by_path_.erase(listed);
}

std::shared_ptr<File> FileCache::if_open(Entry& entry) {
    const std::lock_guard guard(mutex_);
    if (entry.file != nullptr && !entry.is_pinned)
        closable_.splice(closable_.begin(), closable_, entry.position);
    return entry.file;
}

Result<std::shared_ptr<File>> FileCache::reopened(const std::shared_ptr<Entry>& entry) {
    if (auto file = if_open(*entry)) return file;
    auto opened = with_descriptor([&] { return disk_.open(entry->path, entry->writable); });
    std::unique_lock lock(mutex_);
    if (entry->file != nullptr) return entry->file;  // another thread was faster
    if (entry->is_pinned)
        return fail(ErrorKind::refused,
                    entry->path + " was removed, and the limit on open files is too low to keep it open");
    if (!opened) return fail(opened.error());
    std::shared_ptr<File> file = entry->file = std::move(*opened);
    entry->position = closable_.insert(closable_.begin(), entry);
    lock.unlock();
    close_above(SIZE_MAX);
    return file;
}

Result<void> FileCache::sync(Entry& entry, File& file) {
    std::unique_lock lock(mutex_);
    const uint64_t changes = entry.changes;
    lock.unlock();
    auto synced = file.sync();
    lock.lock();
    entry.synced_changes = changes;  // also after an error, which the caller has taken over
    return synced;
}

Result<void> FileCache::pin(const std::string& path) {
    for (;;) {
        std::unique_lock lock(mutex_);
        auto listed = by_path_.find(path);
        if (listed == by_path_.end()) return {};
        const std::shared_ptr<Entry> entry = listed->second;
        Result<std::shared_ptr<File>> file = entry->file;
        if (*file == nullptr && (entry->writable || pinned_ < limit_)) {
            lock.unlock();
            file = reopened(entry);
            lock.lock();
            if (entry->is_pinned) continue;  // its owner has closed it meanwhile
            if (!file && file.error().kind != ErrorKind::not_found) return fail(file.error());
            for (listed = by_path_.lower_bound(path); listed->second != entry;) ++listed;
        }
        if (entry->file != nullptr)
            closable_.erase(entry->position);
        else
            entry->file = file.value_or(nullptr);
        entry->is_pinned = true;
        pinned_ += entry->file != nullptr ? 1 : 0;
        by_path_.erase(listed);
    }
}

/// Closes files until at most `descriptors` are open, and at most limit_.
void FileCache::close_above(size_t descriptors) {
    for (;;) {
        std::shared_ptr<File> file;  // closed after the mutex is released
        std::unique_lock lock(mutex_);
        if (pinned_ + closable_.size() <= std::min(descriptors, limit_)) return;
        auto oldest = std::find_if(closable_.rbegin(), closable_.rend(),
                                   [](const auto& entry) { return entry->is_synced(); });
        if (oldest != closable_.rend()) {
            file = std::move((*oldest)->file);
            closable_.erase((*oldest)->position);
            continue;
        }
        // The most recent file is about to be written.
        if (closable_.size() < 2 || closable_.back()->is_changing) return;
        const std::shared_ptr<Entry> entry = closable_.back();
        file = entry->file;
        lock.unlock();
        const std::lock_guard guard(entry->sync_mutex);
        if (auto synced = sync(*entry, *file); !synced) entry->closing_sync = std::move(synced);
    }
}

}  // namespace torc
