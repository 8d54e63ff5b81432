#include "tools/restore/scratch_disk.h"

#include <utility>

#include "base/io/forwarding_disk.h"

namespace torc {
namespace {

class UnsyncedFile final : public ForwardingFile {
  public:
    using ForwardingFile::ForwardingFile;
    Result<void> sync() override { return {}; }
};

class UnsyncedDisk final : public ForwardingDisk {
  public:
    using ForwardingDisk::ForwardingDisk;
    Result<std::unique_ptr<File>> create(const std::string& path) override {
        auto file = disk_.create(path);
        if (!file) return file;
        return std::make_unique<UnsyncedFile>(std::move(*file));
    }
    Result<void> sync_directory(const std::string&) override { return {}; }
};

}  // namespace

Disk& scratch_disk() {
    static UnsyncedDisk disk(posix_disk());
    return disk;
}

}  // namespace torc
