#include "http/site.h"

#include <algorithm>

#include "base/config/config.h"
#include "base/time.h"
#include "commands/acl/user_table.h"
#include "commands/command_table.h"
#include "commands/node_view.h"
#include "http/admin_api.h"
#include "http/metric_text.h"
#include "http/node_metrics.h"
#include "http/page_files.h"
#include "http/request_parts.h"

namespace torc {
namespace {

/// The page may load only from this server, and no other page may show it in a frame.
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri "
    "'none'; "
    "form-action 'none'; frame-ancestors 'none'";
constexpr std::string_view kTokenPlace = "{{token}}";  // in the page

std::string user_of(const BasicCredentials& given) {
    return given.user.empty() ? std::string(kDefaultUser) : given.user;
}

HttpResponse wrong_method(std::string_view allowed) {
    HttpResponse response = plain_answer(405, "This page doesn't support that HTTP method");
    response.headers.emplace_back("Allow", allowed == "GET" ? "GET, HEAD" : allowed);
    return response;
}

}  // namespace

HttpSite::HttpSite(NodeView& node, std::function<std::string()> why_not_ready, std::string token)
    : node_(node), why_not_ready_(std::move(why_not_ready)), token_(std::move(token)) {}

std::vector<std::string> HttpSite::sign_in(const HttpRequest& request) {
    std::vector<std::string> command = {"HELLO", "3"};
    if (const auto given = parse_basic_auth(request.authorization))
        command.insert(command.end(), {"AUTH", user_of(*given), given->password});
    command.insert(command.end(), {"SETNAME", "admin-page"});
    return command;
}

/// Signs the client in with the request's credentials, or as `default` if that needs no password.
bool HttpSite::knows(const HttpRequest& request, ClientState& client) const {
    client.authenticated = false;
    client.access_generation = 0;
    client.user = kDefaultUser;
    const auto given = parse_basic_auth(request.authorization);
    if (!given) {
        node_.users().greet(client);
        return client.authenticated;
    }
    if (node_.users().login(client, user_of(*given), given->password)) return true;
    RefusedAccess refused;
    refused.reason = "auth";
    refused.context = "toplevel";
    refused.object = "HTTP";
    refused.user = user_of(*given);
    refused.client = "addr=" + client.address;
    refused.first_ms = refused.last_ms = node_.clock().wall_ms();
    node_.users().note(std::move(refused), std::stoull(node_.config().text("acllog-max-len")));
    return false;
}

/// The client must be signed in. A user without a password accepts any, so the header proves nothing.
bool HttpSite::has_given_password(const ClientState& client) const {
    const auto rules = node_.users().find(client.user);
    return rules != nullptr && !rules->needs_no_password();
}

/// Returns the refusal, or nothing if the client may run INFO.
std::optional<HttpResponse> HttpSite::refuse(const HttpRequest& request, ClientState& client) const {
    const bool is_open = node_.users().find(kDefaultUser)->needs_no_password();
    if (!client.local && is_open && node_.config().live.protected_mode.load())
        return plain_answer(403,
                            "Protected mode: while no password is set (requirepass), only requests from this "
                            "machine are accepted");
    if (!knows(request, client)) {
        HttpResponse response = plain_answer(401, "Log in with a user name and password, as a client would");
        response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"Torc\", charset=\"UTF-8\"");
        return response;
    }
    constexpr std::string_view kWords[] = {"info"};
    if (const Denial denial = node_.users().check(client, *CommandTable::instance().find(kWords[0]), kWords))
        return plain_answer(403, denial_text(denial, client.user));
    return std::nullopt;
}

HttpOutcome HttpSite::answer(const HttpRequest& request, ClientState& client) {
    const bool is_get = request.method == "GET";
    const size_t path_end = std::min(request.target.find('?'), request.target.size());
    const std::string_view path = std::string_view(request.target).substr(0, path_end);
    if (path == "/health") return is_get ? plain_answer(200, "alive") : wrong_method("GET");
    if (path == "/ready") {
        const std::string why_not = why_not_ready_();
        if (!is_get) return wrong_method("GET");
        return why_not.empty() ? plain_answer(200, "ready") : plain_answer(503, why_not);
    }
    const ApiCall* const call = find_api_call(path);
    const auto file = std::ranges::find(page_files(), path, &PageFile::path);
    const bool is_file = file != page_files().end();
    if (call == nullptr && !is_file && path != "/metrics") return plain_answer(404, "There is no such page");
    const std::string_view method = call == nullptr ? "GET" : call->method;
    if (request.method != method) return wrong_method(method);
    if (auto refusal = refuse(request, client)) return std::move(*refusal);
    if (path == "/metrics") return metrics(request.target);
    // Without a password, only this check keeps other sites' pages out.
    if (!has_given_password(client) && !is_named_by_address(request.host))
        return plain_answer(
            403,
            "While no password is set, open this page by IP address or as localhost, not by a host name");
    if (is_file) return page_file(file->text, file->type);
    if (!is_get && !is_from_own_page(request, token_))
        return plain_answer(403, "Only the admin page may send this request: reload the page");
    return call->begin(parse_form(
        is_get ? std::string_view(request.target).substr(std::min(path_end + 1, request.target.size()))
               : std::string_view(request.body)));
}

HttpResponse HttpSite::metrics(std::string_view target) const {
    const size_t mark = target.find('?');
    Form query = parse_form(mark == std::string_view::npos ? "" : target.substr(mark + 1));
    HttpResponse response;
    response.type = MetricText::kContentType;
    response.body = node_metrics(node_, why_not_ready_(), query["groups"] == "all");
    return response;
}

HttpResponse HttpSite::page_file(std::string_view text, std::string_view type) const {
    HttpResponse response;
    response.type = type;
    response.body = text;
    response.headers = {{"Content-Security-Policy", std::string(kPolicy)},
                        {"Referrer-Policy", "no-referrer"}};
    if (const size_t place = text.find(kTokenPlace); place != std::string_view::npos)
        response.body.replace(place, kTokenPlace.size(), token_);
    return response;
}

}  // namespace torc
