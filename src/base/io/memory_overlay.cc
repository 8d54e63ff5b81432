#include "base/io/memory_overlay.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

std::unexpected<Error> refuse_change(const std::string& path) {
    return fail(ErrorKind::refused,
                "cannot change " + path +
                    ": the directory was read-only at the start. Make it writable, and restart");
}

}  // namespace

class MemoryOverlay::MemoryFile final : public File {
  public:
    explicit MemoryFile(std::shared_ptr<Contents> contents) : contents_(std::move(contents)) {}

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        const std::lock_guard lock(contents_->mutex);
        std::string& bytes = contents_->bytes;
        if (bytes.size() < offset) bytes.resize(offset);
        for (const std::string_view piece : pieces) {
            bytes.replace(offset, piece.size(), piece);
            offset += piece.size();
        }
        return {};
    }
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        const std::lock_guard lock(contents_->mutex);
        const std::string& bytes = contents_->bytes;
        return bytes.copy(into.data(), into.size(), std::min<uint64_t>(offset, bytes.size()));
    }
    Result<void> sync() override { return {}; }
    Result<void> truncate(uint64_t size) override {
        const std::lock_guard lock(contents_->mutex);
        contents_->bytes.resize(size);
        return {};
    }
    Result<void> allocate(uint64_t bytes) override { return truncate(std::max(bytes, *size())); }
    Result<uint64_t> size() const override {
        const std::lock_guard lock(contents_->mutex);
        return contents_->bytes.size();
    }

  private:
    const std::shared_ptr<Contents> contents_;
};

MemoryOverlay::MemoryOverlay(Disk& disk, const std::set<std::string>& paths) : ForwardingDisk(disk) {
    for (const std::string& path : paths) {
        auto bytes = read_file(disk, path);
        // A file that exists and can't be read stays on the disk, where its reader meets the error.
        if (!bytes && bytes.error().kind != ErrorKind::not_found) continue;
        files_[path + ".tmp"] = nullptr;
        auto& contents = files_[path] = bytes ? std::make_shared<Contents>() : nullptr;
        if (bytes) contents->bytes = std::move(*bytes);
    }
}

Result<std::unique_ptr<File>> MemoryOverlay::create(const std::string& path) {
    const auto found = files_.find(path);
    if (found == files_.end()) return refuse_change(path);
    const std::lock_guard lock(mutex_);
    if (found->second) return fail(ErrorKind::exists, path + " exists");
    found->second = std::make_shared<Contents>();
    return std::make_unique<MemoryFile>(found->second);
}

Result<std::unique_ptr<File>> MemoryOverlay::open(const std::string& path, bool writable) {
    const auto found = files_.find(path);
    if (found == files_.end()) return writable ? refuse_change(path) : disk_.open(path, false);
    const std::lock_guard lock(mutex_);
    if (!found->second) return fail(ErrorKind::not_found, path + " doesn't exist");
    return std::make_unique<MemoryFile>(found->second);
}

Result<void> MemoryOverlay::remove(const std::string& path) {
    const auto found = files_.find(path);
    if (found == files_.end())
        return disk_.exists(path) ? refuse_change(path) : fail(ErrorKind::not_found, path + " doesn't exist");
    const std::lock_guard lock(mutex_);
    if (!std::exchange(found->second, nullptr)) return fail(ErrorKind::not_found, path + " doesn't exist");
    return {};
}

Result<void> MemoryOverlay::rename(const std::string& from, const std::string& to) {
    const auto source = files_.find(from), target = files_.find(to);
    if (source == files_.end() || target == files_.end()) return refuse_change(to);
    const std::lock_guard lock(mutex_);
    if (!source->second) return fail(ErrorKind::not_found, from + " doesn't exist");
    target->second = std::exchange(source->second, nullptr);
    return {};
}

Result<void> MemoryOverlay::hard_link(const std::string& /*existing*/, const std::string& link) {
    return refuse_change(link);
}

Result<void> MemoryOverlay::make_directory(const std::string& path) {
    return disk_.exists(path) ? Result<void>() : refuse_change(path);
}

bool MemoryOverlay::exists(const std::string& path) {
    const auto found = files_.find(path);
    if (found == files_.end()) return disk_.exists(path);
    const std::lock_guard lock(mutex_);
    return found->second != nullptr;
}

Result<void> MemoryOverlay::sync_directory(const std::string& /*path*/) {
    return {};
}

Result<std::unique_ptr<DirectoryLock>> MemoryOverlay::lock_directory(const std::string& path) {
    return disk_.lock_for_looking(path);
}

}  // namespace torc
