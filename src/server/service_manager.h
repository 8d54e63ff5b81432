// Tells the service manager when this process is ready and when it stops (sd_notify(3) of systemd). Any
// thread.
#pragma once

#include <string_view>

namespace torc {

/// `supervised`: no, auto, systemd or upstart. Nothing happens unless somebody listens.
class ServiceManager {
  public:
    explicit ServiceManager(std::string_view supervised)
        : is_told_(supervised == "systemd" || supervised == "auto") {}

    bool listens() const { return socket_path() != nullptr; }
    /// "READY=1", "STOPPING=1" or "STATUS=..."; several in as many lines.
    void tell(std::string_view state) const;

  private:
    const char* socket_path() const;

    bool is_told_;
};

}  // namespace torc
