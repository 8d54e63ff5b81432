#include "tls/tls_setup.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <optional>
#include <sstream>

#include "base/text/glob.h"
#include "tls/certificate_dates.h"
#include "tls/tls_channel.h"

namespace torc {
namespace {

/// Returns the files in which OpenSSL looks for CA certificates. It takes a list of directories, and opens
/// only names that consist of a subject's hash and a number.
std::vector<std::string> hashed_files_in(const std::string& directories) {
    std::vector<std::string> files;
    std::istringstream list(directories);
    for (std::string directory; std::getline(list, directory, ':');) {
        std::error_code error;
        for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
             at.increment(error))
            if (glob_matches("????????.[0-9]*", at->path().filename().native())) files.push_back(at->path());
    }
    std::ranges::sort(files);
    return files;
}

/// Runs a handshake in memory, and returns the reason if it fails.
std::optional<std::string> handshake_failure(std::shared_ptr<const TlsContext> accepting,
                                             std::shared_ptr<const TlsContext> connecting) {
    constexpr int kMaxRoundTrips = 4;
    TlsChannel server(std::move(accepting)), client(std::move(connecting));
    for (int trip = 0; trip < kMaxRoundTrips; ++trip)
        for (const auto& [from, to] : {std::pair(&client, &server), std::pair(&server, &client)}) {
            if (from->shake_hands() == TlsChannel::State::broken) return from->failure();
            to->incoming().append(from->outgoing().view());
            from->outgoing().consume(from->outgoing().size());
        }
    return std::nullopt;
}

/// Protocols, ciphers and a key can each be valid, and still have nothing in common.
Result<void> try_ciphers(TlsSettings settings) {
    settings.peer_check = TlsPeerCheck::none;
    settings.authorities_file.clear();
    settings.authorities_directory.clear();
    const auto server = TlsContext::make(TlsContext::Side::server, settings);
    if (!server) return fail(server.error());
    const auto client = TlsContext::make(TlsContext::Side::client, settings);
    if (!client) return fail(client.error());
    const auto why = handshake_failure(*server, *client);
    if (!why) return {};
    return fail(ErrorKind::invalid, "no handshake succeeds with these protocols, ciphers and key: " + *why);
}

void read_authorities(TlsSetup& setup) {
    const TlsSettings& settings = setup.settings.accepting;
    const std::string &file = settings.authorities_file, &directory = settings.authorities_directory;
    if (!file.empty()) setup.authorities = certificates_in(file);
    const size_t from_file = setup.authorities.size();
    for (const std::string& hashed : hashed_files_in(directory))
        std::ranges::move(certificates_in(hashed), std::back_inserter(setup.authorities));
    if (!file.empty() && setup.authorities.empty())
        setup.lasting_faults.push_back(fmt::format("the CA file {} has no certificate", file));
    if (!directory.empty() && setup.authorities.size() == from_file)
        setup.lasting_faults.push_back(
            fmt::format("the CA directory {} can't be read, or has no certificate under the name that "
                        "`openssl rehash` gives it",
                        directory));
}

void check_dates(const std::vector<CertificateFacts>& chain, const std::string& file, int64_t now_s,
                 std::vector<std::string>& faults) {
    for (const CertificateFacts& one : chain)
        if (now_s < one.starts_s || now_s >= one.expires_s)
            faults.push_back(fmt::format("the certificate with the serial number {} in {} {}", one.serial,
                                         file, now_s < one.starts_s ? "is not valid yet" : "has expired"));
}

}  // namespace

std::string file_versions(const NodeTlsSettings& settings) {
    const TlsSettings &accepting = settings.accepting, &connecting = settings.connecting;
    std::vector<std::string> files = hashed_files_in(accepting.authorities_directory);
    files.insert(files.end(), {accepting.certificate, accepting.key, accepting.authorities_file,
                               accepting.dh_parameters, connecting.certificate, connecting.key});
    std::string versions;
    for (const std::string& file : files) {
        struct stat status{};
        if (::stat(file.c_str(), &status) != 0) continue;
        // Unlike the modification time, the change time can't be copied from another file.
        versions += fmt::format("{} {} {} {}.{}\n", file, status.st_ino, status.st_size,
                                status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
    }
    return versions;
}

Result<std::shared_ptr<const TlsSetup>> TlsSetup::load(const NodeTlsSettings& settings) {
    auto setup = std::make_shared<TlsSetup>();
    setup->settings = settings;
    setup->versions = file_versions(settings);
    TlsSettings for_peers = settings.accepting;
    for_peers.peer_check = TlsPeerCheck::always;
    for_peers.peer_names = settings.connecting.peer_names;
    const auto accepting = TlsContext::make(TlsContext::Side::server, settings.accepting);
    if (!accepting) return fail(accepting.error());
    const auto accepting_peers = TlsContext::make(TlsContext::Side::server, for_peers);
    if (!accepting_peers) return fail(accepting_peers.error());
    const auto connecting = TlsContext::make(TlsContext::Side::client, settings.connecting);
    if (!connecting) return fail(connecting.error());
    setup->accepting = *accepting;
    setup->accepting_peers = *accepting_peers;
    setup->connecting = *connecting;

    setup->server_chain = certificates_in(settings.accepting.certificate);
    if (settings.connecting.certificate != settings.accepting.certificate)
        setup->client_chain = certificates_in(settings.connecting.certificate);
    read_authorities(*setup);
    if (const auto tried = try_ciphers(settings.accepting); !tried)
        setup->lasting_faults.push_back(tried.error().message);
    return setup;
}

std::vector<std::string> TlsSetup::faults(int64_t now_s) const {
    std::vector<std::string> faults = lasting_faults;
    check_dates(server_chain, settings.accepting.certificate, now_s, faults);
    check_dates(client_chain, settings.connecting.certificate, now_s, faults);
    const auto is_valid = [now_s](const CertificateFacts& one) {
        return one.starts_s <= now_s && now_s < one.expires_s;
    };
    if (!authorities.empty() && std::ranges::none_of(authorities, is_valid))
        faults.emplace_back("all CA certificates have expired or are not valid yet");
    if (const auto why = settings.secures_bus ? handshake_failure(accepting_peers, connecting) : std::nullopt)
        faults.push_back("nodes with these certificates would refuse each other: " + *why);
    return faults;
}

std::vector<CertificateFacts> TlsSetup::next_to_expire(int64_t now_s) const {
    std::vector<CertificateFacts> unexpired = authorities, found;
    std::erase_if(unexpired, [now_s](const CertificateFacts& one) { return one.expires_s <= now_s; });
    const auto add = [&found](const char* role, const std::vector<CertificateFacts>& all) {
        if (all.empty()) return;
        found.emplace_back(std::ranges::min(all, {}, &CertificateFacts::expires_s)).role = role;
    };
    add("server", server_chain);
    add("client", client_chain);
    add("ca", unexpired.empty() ? authorities : unexpired);
    return found;
}

}  // namespace torc
