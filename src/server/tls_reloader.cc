#include "server/tls_reloader.h"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "server/io/thread_name.h"
#include "tls/tls_contexts.h"

namespace torc {

TlsReloader::TlsReloader(TlsContexts& contexts)
    : thread_([&contexts](const std::stop_token& stop) {
          name_this_thread("torc-tls-files");
          std::mutex mutex;
          std::unique_lock lock(mutex);
          std::condition_variable_any stopped;
          while (!stopped.wait_for(lock, stop, std::chrono::seconds(1),
                                   [&stop] { return stop.stop_requested(); }))
              contexts.reload_changed_files();
      }) {}

}  // namespace torc
