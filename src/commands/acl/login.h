// The two ways for a connection to become a user: a password, and a client certificate. Each failure gets an
// entry in ACL LOG and leaves the connection as it is.
//
// Thread rule: the client's thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace torc {

class NodeView;
struct ClientState;

bool login_by_password(NodeView& node, ClientState& client, std::string_view user, std::string_view password,
                       int64_t now_ms);

/// Logs in as the first of `names` that is an enabled user (`tls-auth-clients-user`). The names must come
/// from a verified certificate. Does nothing if there are none.
void login_by_certificate(NodeView& node, ClientState& client, std::span<const std::string> names,
                          int64_t now_ms);

}  // namespace torc
