// A disk on which each file takes one of a limited number of inodes.
#pragma once

#include <memory>
#include <string>

#include "base/io/forwarding_disk.h"

namespace torc {

struct DiskWithFewInodes final : ForwardingDisk {
    DiskWithFewInodes(Disk& disk, unsigned inodes) : ForwardingDisk(disk), free_inodes(inodes) {}

    Result<std::unique_ptr<File>> create(const std::string& path) override {
        if (free_inodes == 0) return fail(ErrorKind::no_space, "no inode for " + path);
        auto created = disk_.create(path);
        if (created) --free_inodes;
        return created;
    }
    Result<void> remove(const std::string& path) override {
        auto removed = disk_.remove(path);
        if (removed) ++free_inodes;
        return removed;
    }
    Result<void> rename(const std::string& from, const std::string& to) override {
        const bool replaces = disk_.exists(to);
        auto renamed = disk_.rename(from, to);
        if (renamed && replaces) ++free_inodes;
        return renamed;
    }

    unsigned free_inodes;
};

}  // namespace torc
