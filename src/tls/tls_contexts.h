// The node's TLS contexts for incoming and outgoing connections, built from the tls-* directives. They are
// renewed by CONFIG SET and when their files change. Existing connections keep theirs.
//
// Thread rule: any thread, but only one may call reload_changed_files().
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/config/config.h"
#include "base/io/repeated_warning.h"
#include "base/result.h"
#include "base/time.h"
#include "base/tls_facts.h"
#include "tls/tls_context.h"

namespace torc {

struct TlsSetup;

class TlsContexts {
  public:
    using Context = std::shared_ptr<const TlsContext>;

    /// `config` and `clock` must outlive it.
    explicit TlsContexts(Config& config, const Clock& clock = system_clock())
        : config_(config), clock_(clock) {}

    /// True if a directive enables TLS for a port, the bus or replication.
    bool are_wanted() const;
    /// Builds the first contexts, if they are wanted. An unusable file is an error that names it. A fault
    /// that only keeps peers out, such as an expired certificate, is logged: other ports work, and a reload
    /// can cure it.
    Result<void> open();
    /// Rebuilds the contexts, if they are wanted. A fault that the current contexts don't have is an error
    /// too. An error changes nothing.
    Result<void> renew();
    /// Calls renew() and then `step`, which needs the new contexts. If `step` fails, the earlier ones return.
    Result<void> renew_for(const std::function<Result<void>()>& step);
    /// Has CONFIG SET call renew().
    void watch_directives();
    /// Call it once a second; it waits for the disk. It looks at the files every `tls-auto-reload-interval`,
    /// and loads changed ones once two calls have found them the same. What renew() would refuse is logged
    /// and retried.
    void reload_changed_files();

    /// Null until the contexts are first wanted.
    Context for_accepting() const;
    /// Other nodes must present a certificate, even if clients needn't.
    Context for_accepting_peers() const;
    Context for_connecting() const;

    TlsFacts facts() const;

  private:
    using Setup = std::shared_ptr<const TlsSetup>;

    Setup current() const;
    Result<void> check_for_new_faults(const TlsSetup& fresh, const Setup& before) const;
    void reload(const Setup& before);
    int64_t now_s() const { return clock_.wall_ms() / 1000; }

    Config& config_;
    const Clock& clock_;
    mutable std::mutex mutex_;
    Setup setup_;
    bool is_reload_failing_ = false;

    // ---- only for reload_changed_files()
    int64_t seconds_since_look_ = 0;
    std::optional<std::string> changed_versions_;  // what the last look found, if that is not loaded
    RepeatedWarning reload_trouble_{clock_};
};

}  // namespace torc
