#include "tools/restore/scratch_disk.h"

#include <utility>

namespace torc {
namespace {

class UnsyncedFile final : public File {
  public:
    explicit UnsyncedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        return file_->write_at(offset, pieces);
    }
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        return file_->read_at(offset, into);
    }
    Result<void> sync() override { return {}; }
    Result<void> truncate(uint64_t size) override { return file_->truncate(size); }
    Result<void> allocate(uint64_t size) override { return file_->allocate(size); }
    Result<uint64_t> size() const override { return file_->size(); }

  private:
    std::unique_ptr<File> file_;
};

class UnsyncedDisk final : public Disk {
  public:
    Result<std::unique_ptr<File>> create(const std::string& path) override {
        auto file = disk_.create(path);
        if (!file) return file;
        return std::make_unique<UnsyncedFile>(std::move(*file));
    }
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
        return disk_.open(path, writable);
    }
    Result<void> remove(const std::string& path) override { return disk_.remove(path); }
    Result<void> rename(const std::string& from, const std::string& to) override {
        return disk_.rename(from, to);
    }
    Result<void> hard_link(const std::string& existing, const std::string& link) override {
        return disk_.hard_link(existing, link);
    }
    Result<std::vector<std::string>> list(const std::string& directory) override {
        return disk_.list(directory);
    }
    Result<void> make_directory(const std::string& path) override { return disk_.make_directory(path); }
    Result<void> sync_directory(const std::string&) override { return {}; }
    bool exists(const std::string& path) override { return disk_.exists(path); }
    Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override {
        return disk_.lock_directory(path);
    }
    Result<std::unique_ptr<DirectoryLock>> lock_for_looking(const std::string& path) override {
        return disk_.lock_for_looking(path);
    }
    Result<uint64_t> free_bytes(const std::string& directory) override { return disk_.free_bytes(directory); }
    std::string boot_id() override { return disk_.boot_id(); }

  private:
    Disk& disk_ = posix_disk();
};

}  // namespace

Disk& scratch_disk() {
    static UnsyncedDisk disk;
    return disk;
}

}  // namespace torc
