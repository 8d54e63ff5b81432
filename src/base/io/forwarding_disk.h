// Base classes for decorators of a Disk and its files. They pass every call on, so a subclass overrides only
// the calls that it changes. The thread rules are those of File and Disk.
#pragma once

#include <utility>

#include "base/io/disk.h"

namespace torc {

class ForwardingFile : public File {
  public:
    explicit ForwardingFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        return file_->write_at(offset, pieces);
    }
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        return file_->read_at(offset, into);
    }
    bool try_read_at(uint64_t offset, std::span<char> into) const override {
        return file_->try_read_at(offset, into);
    }
    void will_read(uint64_t offset, uint64_t bytes) const override { file_->will_read(offset, bytes); }
    void will_not_read(uint64_t offset, uint64_t bytes) const override {
        file_->will_not_read(offset, bytes);
    }
    Result<void> sync() override { return file_->sync(); }
    Result<void> truncate(uint64_t size) override { return file_->truncate(size); }
    Result<void> allocate(uint64_t size) override { return file_->allocate(size); }
    Result<uint64_t> size() const override { return file_->size(); }

  protected:
    const std::shared_ptr<File> file_;
};

class ForwardingDisk : public Disk {
  public:
    /// `disk` must outlive this.
    explicit ForwardingDisk(Disk& disk) : disk_(disk) {}

    Result<std::unique_ptr<File>> create(const std::string& path) override { return disk_.create(path); }
    Result<std::unique_ptr<File>> create_private(const std::string& path) override {
        return disk_.create_private(path);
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
    Result<void> sync_directory(const std::string& path) override { return disk_.sync_directory(path); }
    bool exists(const std::string& path) override { return disk_.exists(path); }
    Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override {
        return disk_.lock_directory(path);
    }
    Result<std::unique_ptr<DirectoryLock>> lock_for_looking(const std::string& path) override {
        return disk_.lock_for_looking(path);
    }
    Result<uint64_t> free_bytes(const std::string& directory) override { return disk_.free_bytes(directory); }
    std::string boot_id() override { return disk_.boot_id(); }

  protected:
    Disk& disk_;
};

}  // namespace torc
