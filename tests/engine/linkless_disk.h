// A disk that can refuse hard links, as SMB does.
#pragma once

#include "base/io/forwarding_disk.h"

namespace torc {

class LinklessDisk final : public ForwardingDisk {
  public:
    using ForwardingDisk::ForwardingDisk;
    Result<void> hard_link(const std::string& existing, const std::string& link) override {
        if (has_links) return disk_.hard_link(existing, link);
        return fail(ErrorKind::refused, "cannot link " + existing);
    }

    bool has_links = true;
};

}  // namespace torc
