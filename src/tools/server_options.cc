#include "tools/server_options.h"

#include <fmt/format.h>

namespace torc {

void ServerOptions::add_to(CommandLine& line) {
    line.flag("--tls", has_tls_);
    const auto add_flag = [&](const char* name, bool& into) {
        line.flag(name, [this, name, &into] {
            into = true;
            if (first_.empty()) first_ = name;
        });
    };
    add_flag("--insecure", is_insecure_);
    add_flag("--no-verify-hostname", accepts_any_name_);
    const auto add = [&](const char* name, std::string& into) {
        line.option(name, [this, name, &into](const std::string& value) {
            into = value;
            if (first_.empty()) first_ = name;
            return Result<void>();
        });
    };
    add("--cert", settings_.certificate);
    add("--key", settings_.key);
    add("--cacert", settings_.authorities_file);
    add("--cacertdir", settings_.authorities_directory);
    add("--sni", settings_.server_name);
    add("--tls-expected-peer-name", expected_names_);
    add("--tls-ciphers", settings_.ciphers);
    add("--tls-ciphersuites", settings_.cipher_suites);
}

Result<void> ServerOptions::check_use(bool has_tls) const {
    if (has_tls || has_tls_ || first_.empty()) return {};
    return fail(ErrorKind::invalid, fmt::format("{} needs --tls", first_));
}

Result<ServerAddress> ServerOptions::address(std::string host_and_port, bool has_tls) const {
    ServerAddress address{.host_and_port = std::move(host_and_port)};
    if (!has_tls) return address;
    TlsSettings settings = settings_;
    if (is_insecure_) settings.peer_check = TlsPeerCheck::none;
    if (!is_insecure_ && !accepts_any_name_) {
        // The other nodes of a cluster may share this host's certificate, or have their own.
        const TlsPeerNames by_host{.names = {address.host()}, .host = TlsHostCheck::all};
        settings.peer_names =
            TlsPeerNames::parse(expected_names_, TlsPeerNames::parse(settings.server_name, by_host));
    }
    auto context = TlsContext::make(TlsContext::Side::client, settings);
    if (!context) return fail(context.error());
    address.tls = std::move(*context);
    return address;
}

}  // namespace torc
