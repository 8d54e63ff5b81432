// The HTTP routes and their access rules. It has no sockets: server/clients/http_loop.h feeds it requests.
//
//   /health    200 while the process runs                           open to all
//   /ready     200 if clients may be sent here, else 503 and why    open to all
//   /metrics   for Prometheus                                       needs the right to INFO
//   /          the admin page, its files, and /api/ (admin_api.h)   needs INFO and each command that it runs
//
// Clients' users (ACL, requirepass) sign in by HTTP Basic, unless clients need no password either.
//
// Thread rule: one thread. It waits only for the short locks that INFO takes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "commands/client_state.h"
#include "http/message.h"

namespace torc {

class NodeView;

class HttpSite {
  public:
    /// `why_not_ready` is empty on a ready node. `token` is random, and guards the page against CSRF.
    HttpSite(NodeView& node, std::function<std::string()> why_not_ready, std::string token);

    /// Each request authenticates `client` again. Returned commands must run after that of sign_in().
    HttpOutcome answer(const HttpRequest& request, ClientState& client);

    /// Returns the command that authenticates a connection as the request's user.
    static std::vector<std::string> sign_in(const HttpRequest& request);

  private:
    std::optional<HttpResponse> refuse(const HttpRequest& request, ClientState& client) const;
    bool knows(const HttpRequest& request, ClientState& client) const;
    bool has_given_password(const ClientState& client) const;
    HttpResponse metrics(std::string_view target) const;
    HttpResponse page_file(std::string_view text, std::string_view type) const;

    NodeView& node_;
    std::function<std::string()> why_not_ready_;
    std::string token_;
};

}  // namespace torc
