// The thread "torc-tls-files", which reloads changed TLS files. They may be on a slow volume, so no thread
// that serves connections looks at them.
#pragma once

#include <thread>

namespace torc {

class TlsContexts;

class TlsReloader {
  public:
    /// `contexts` must outlive it. The destructor ends the thread.
    explicit TlsReloader(TlsContexts& contexts);

  private:
    std::jthread thread_;
};

}  // namespace torc
