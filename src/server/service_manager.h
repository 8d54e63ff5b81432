// Tells the service manager when this process is ready and when it stops (sd_notify(3) of systemd). Any
// thread.
#pragma once

#include <string_view>

namespace torc {

class Config;

/// Nothing happens unless somebody listens. If the configuration doesn't say `supervised`, a manager that has
/// started this very process is told, because it would wait for ever otherwise.
class ServiceManager {
  public:
    explicit ServiceManager(const Config& config);

    bool listens() const { return socket_path() != nullptr; }
    /// "READY=1", "STOPPING=1" or "STATUS=..."; several in as many lines.
    void tell(std::string_view state) const;

  private:
    const char* socket_path() const;

    bool is_told_;
};

}  // namespace torc
