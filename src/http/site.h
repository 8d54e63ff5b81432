// What the server answers over HTTP: which paths there are, who may ask, and what they say. No sockets: a
// request comes in as a value, the answer goes out as one, or as commands to be run first
// (src/server/clients/http_loop.h does both).
//
//   /health    200 while the process runs                               | for probes: they need no password,
//   /ready     200 when it's good to send clients here, 503 and why not | and tell nothing of the data
//   /metrics   for Prometheus                                           | who may run INFO
//   /          the admin page, its files, and /api/ (admin_api.h)       | who may run INFO, then who may run
//   the command
//
// Users are those of the clients (ACL, requirepass), by HTTP Basic. Where clients need no password, nobody
// does.
//
// Thread rule: one thread. Waits for nothing but the short locks of the faces that INFO reads.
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
    /// `why_not_ready`: empty when the node is ready. `token`: nobody can guess it; the page proves itself by
    /// it.
    HttpSite(NodeView& node, std::function<std::string()> why_not_ready, std::string token);

    /// `client`: the connection that asks, as the listener describes it. Who it is, is found out anew each
    /// time. Commands that come back are to be run as that user: sign_in() says how.
    HttpOutcome answer(const HttpRequest& request, ClientState& client);

    /// The first command of a connection that runs what this request needs.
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
