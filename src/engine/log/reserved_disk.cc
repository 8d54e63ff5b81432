#include "engine/log/reserved_disk.h"

#include <utility>

namespace torc {

class ReservedDisk::ReservedFile final : public ForwardingFile {
  public:
    ReservedFile(ReservedDisk& disk, std::unique_ptr<File> file)
        : ForwardingFile(std::move(file)), disk_(disk) {}

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        return disk_.with_reserve([&] { return file_->write_at(offset, pieces); });
    }
    Result<void> allocate(uint64_t size) override {
        return disk_.with_reserve([&] { return file_->allocate(size); });
    }

  private:
    ReservedDisk& disk_;
};

ReservedDisk::ReservedDisk(Disk& disk, const std::string& directory)
    : ForwardingDisk(disk), directory_(directory), path_(directory + "/" + std::string(kReserveName)) {
    while (spare_inodes_ < kSpareInodes && disk_.exists(spare_path(spare_inodes_))) ++spare_inodes_;
    if (!disk_.exists(path_)) return;
    if (const auto file = disk_.open(path_, false)) reserved_bytes_ = (*file)->size().value_or(0);
}

Result<void> ReservedDisk::reserve(uint64_t bytes) {
    const std::lock_guard guard(mutex_);
    auto file = disk_.exists(path_) ? disk_.open(path_, true) : create_with_spare(path_);
    if (!file) return fail(file.error());
    const auto allocated = (*file)->allocate(bytes);
    // A partial reserve is still useful.
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    reserved_bytes_ = *size;
    return allocated;
}

bool ReservedDisk::release(Part part) {
    constexpr uint64_t kFileSystemBlockBytes = 4096;
    const std::lock_guard guard(mutex_);
    const uint64_t bytes = reserved_bytes();
    if (bytes == 0) return false;
    const auto halve = [&] {
        const auto file = disk_.open(path_, true);
        return file && (*file)->truncate(bytes / 2);
    };
    const bool is_halved = part == Part::half && bytes / 2 >= kFileSystemBlockBytes && halve();
    if (!is_halved && !disk_.remove(path_)) return false;
    reserved_bytes_ = is_halved ? bytes / 2 : 0;
    releases_.fetch_add(1, std::memory_order_release);
    return true;
}

std::string ReservedDisk::spare_path(unsigned number) const {
    return path_ + "-" + std::to_string(number);
}

Result<void> ReservedDisk::reserve_inodes() {
    const std::lock_guard guard(mutex_);
    for (; spare_inodes_ < kSpareInodes; ++spare_inodes_) {
        const auto created = disk_.create(spare_path(spare_inodes_));
        if (!created && created.error().kind != ErrorKind::exists) return fail(created.error());
    }
    return {};
}

Result<std::unique_ptr<File>> ReservedDisk::create_with_spare(const std::string& path) {
    auto created = disk_.create(path);
    if (created || created.error().kind != ErrorKind::no_space || spare_inodes_ == 0) return created;
    if (disk_.remove(spare_path(--spare_inodes_))) releases_.fetch_add(1, std::memory_order_release);
    return disk_.create(path);
}

Result<std::unique_ptr<File>> ReservedDisk::create(const std::string& path) {
    const bool is_in_folder = path.rfind('/') > directory_.size();
    auto file = with_reserve([&] {
        auto created = disk_.create(path);
        if (created || created.error().kind != ErrorKind::no_space || is_in_folder) return created;
        const std::lock_guard guard(mutex_);
        return create_with_spare(path);
    });
    if (!file) return file;
    return std::make_unique<ReservedFile>(*this, std::move(*file));
}

Result<std::unique_ptr<File>> ReservedDisk::open(const std::string& path, bool writable) {
    auto file = disk_.open(path, writable);
    if (!file || !writable) return file;
    return std::make_unique<ReservedFile>(*this, std::move(*file));
}

Result<void> ReservedDisk::rename(const std::string& from, const std::string& to) {
    return with_reserve([&] { return disk_.rename(from, to); });
}

Result<void> ReservedDisk::hard_link(const std::string& existing, const std::string& link) {
    return with_reserve([&] { return disk_.hard_link(existing, link); });
}

Result<void> ReservedDisk::make_directory(const std::string& path) {
    return with_reserve([&] { return disk_.make_directory(path); });
}

}  // namespace torc
