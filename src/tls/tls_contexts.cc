#include "tls/tls_contexts.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/config/file_paths.h"
#include "base/io/log.h"
#include "tls/tls_setup.h"

namespace torc {
namespace {

/// These directives shape a context. The others only say where TLS is used.
constexpr const char* kDirectives[] = {"tls-cert-file",
                                       "tls-key-file",
                                       "tls-key-file-pass",
                                       "tls-client-cert-file",
                                       "tls-client-key-file",
                                       "tls-client-key-file-pass",
                                       "tls-dh-params-file",
                                       "tls-ca-cert-file",
                                       "tls-ca-cert-dir",
                                       "tls-auth-clients",
                                       "tls-expected-peer-name",
                                       "tls-protocols",
                                       "tls-ciphers",
                                       "tls-ciphersuites",
                                       "tls-prefer-server-ciphers",
                                       "tls-session-caching",
                                       "tls-session-cache-size",
                                       "tls-session-cache-timeout",
                                       "tls-groups"};

TlsPeerCheck check_of_clients(const Config& config) {
    const std::string wanted = config.text("tls-auth-clients");
    if (wanted == "no") return TlsPeerCheck::none;
    return wanted == "optional" ? TlsPeerCheck::if_shown : TlsPeerCheck::always;
}

TlsSettings settings_for_accepting(const Config& config) {
    TlsSettings settings;
    settings.certificate = file_to_read(config, "tls-cert-file");
    settings.key = file_to_read(config, "tls-key-file");
    settings.key_password = config.text("tls-key-file-pass");
    settings.authorities_file = file_to_read(config, "tls-ca-cert-file");
    settings.authorities_directory = file_to_read(config, "tls-ca-cert-dir");
    settings.protocols = config.text("tls-protocols");
    settings.ciphers = config.text("tls-ciphers");
    settings.cipher_suites = config.text("tls-ciphersuites");
    settings.groups = config.text("tls-groups");
    settings.dh_parameters = file_to_read(config, "tls-dh-params-file");
    settings.peer_check = check_of_clients(config);
    settings.prefers_own_ciphers = config.text("tls-prefer-server-ciphers") == "yes";
    settings.caches_sessions = config.text("tls-session-caching") == "yes";
    settings.cached_sessions = std::atoll(config.text("tls-session-cache-size").c_str());
    settings.cached_seconds = std::atoll(config.text("tls-session-cache-timeout").c_str());
    return settings;
}

/// Outgoing connections use the client certificate, if one is configured.
TlsSettings settings_for_connecting(const Config& config) {
    TlsSettings settings = settings_for_accepting(config);
    settings.peer_check = TlsPeerCheck::always;
    // Sentinel and the bus give addresses, which certificates rarely have.
    settings.peer_names =
        TlsPeerNames::parse(config.text("tls-expected-peer-name"), {.host = TlsHostCheck::dns_names});
    if (const std::string own = file_to_read(config, "tls-client-cert-file"); !own.empty()) {
        settings.certificate = own;
        settings.key = file_to_read(config, "tls-client-key-file");
        settings.key_password = config.text("tls-client-key-file-pass");
    }
    return settings;
}

Result<std::shared_ptr<const TlsSetup>> load_configured(const Config& config) {
    const TlsSettings accepting = settings_for_accepting(config);
    if (accepting.certificate.empty())
        return fail(ErrorKind::invalid, "TLS needs a certificate: set tls-cert-file and tls-key-file");
    const bool secures_bus = config.text("tls-cluster") == "yes";
    const bool checks_peers =
        accepting.peer_check != TlsPeerCheck::none || secures_bus || config.text("tls-replication") == "yes";
    if (checks_peers && accepting.authorities_file.empty() && accepting.authorities_directory.empty())
        return fail(ErrorKind::invalid,
                    "TLS needs CA certificates to verify peers: set tls-ca-cert-file or tls-ca-cert-dir, or, "
                    "if clients need no certificate, tls-auth-clients no");
    return TlsSetup::load({accepting, settings_for_connecting(config), secures_bus});
}

}  // namespace

bool TlsContexts::are_wanted() const {
    return config_.text("tls-port") != "0" || config_.text("tls-cluster") == "yes" ||
           config_.text("tls-replication") == "yes";
}

Result<void> TlsContexts::open() {
    if (!are_wanted()) return {};
    const auto first = load_configured(config_);
    if (!first) return fail(first.error());
    for (const std::string& fault : (*first)->faults(now_s()))
        log_warning("TLS connections may fail: {}", fault);
    const std::lock_guard guard(mutex_);
    setup_ = *first;
    return {};
}

Result<void> TlsContexts::renew() {
    if (!are_wanted()) return {};
    const auto fresh = load_configured(config_);
    if (!fresh) return fail(fresh.error());
    if (auto checked = check_for_new_faults(**fresh, current()); !checked) return checked;
    const std::lock_guard guard(mutex_);
    setup_ = *fresh;
    is_reload_failing_ = false;
    return {};
}

Result<void> TlsContexts::renew_for(const std::function<Result<void>()>& step) {
    const Setup before = current();
    if (auto renewed = renew(); !renewed) return renewed;
    Result<void> done = step();
    const std::lock_guard guard(mutex_);
    if (!done && before != nullptr) setup_ = before;
    return done;
}

/// A fault that is there already must not block the repair of another one.
Result<void> TlsContexts::check_for_new_faults(const TlsSetup& fresh, const Setup& before) const {
    for (const std::string& fault : fresh.faults(now_s()))
        if (before == nullptr || std::ranges::count(before->faults(now_s()), fault) == 0)
            return fail(ErrorKind::invalid, fault);
    return {};
}

void TlsContexts::watch_directives() {
    for (const char* name : kDirectives) config_.on_change(name, [this] { return renew(); });
}

void TlsContexts::reload_changed_files() {
    const Setup before = current();
    const int64_t interval_s = std::atoll(config_.text("tls-auto-reload-interval").c_str());
    if (before == nullptr || interval_s == 0 || !are_wanted()) return;
    if (++seconds_since_look_ < interval_s && !changed_versions_) return;
    seconds_since_look_ = 0;
    const std::string versions = file_versions(before->settings);
    if (versions == before->versions) {
        changed_versions_.reset();
        const std::lock_guard guard(mutex_);
        is_reload_failing_ = false;
        return;
    }
    // A file that is still being written may be valid and yet incomplete, such as a chain without its end.
    if (std::exchange(changed_versions_, versions) == versions) reload(before);
}

/// Uses the settings of `before`, because the directives may hold values that a CONFIG SET is about to
/// refuse.
void TlsContexts::reload(const Setup& before) {
    const auto fresh = TlsSetup::load(before->settings);
    if (fresh && file_versions(before->settings) != changed_versions_)
        return;  // they changed while being read
    const Result<void> usable = fresh ? check_for_new_faults(**fresh, before) : fail(fresh.error());
    {
        const std::lock_guard guard(mutex_);
        if (setup_ != before) return;  // CONFIG SET has read the files meanwhile
        is_reload_failing_ = !usable;
        if (usable) setup_ = *fresh;
    }
    if (usable)
        log_notice("Reloaded the changed TLS files");
    else
        reload_trouble_.say("The changed TLS files can't be used, so the earlier ones stay in use: " +
                            usable.error().message);
}

TlsContexts::Setup TlsContexts::current() const {
    const std::lock_guard guard(mutex_);
    return setup_;
}

TlsContexts::Context TlsContexts::for_accepting() const {
    const Setup setup = current();
    return setup ? setup->accepting : nullptr;
}

TlsContexts::Context TlsContexts::for_accepting_peers() const {
    const Setup setup = current();
    return setup ? setup->accepting_peers : nullptr;
}

TlsContexts::Context TlsContexts::for_connecting() const {
    const Setup setup = current();
    return setup ? setup->connecting : nullptr;
}

TlsFacts TlsContexts::facts() const {
    if (!are_wanted()) return {};
    const std::lock_guard guard(mutex_);
    if (setup_ == nullptr) return {};
    return {setup_->next_to_expire(now_s()), is_reload_failing_};
}

}  // namespace torc
