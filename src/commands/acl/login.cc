#include "commands/acl/login.h"

#include <utility>

#include "base/config/config.h"
#include "commands/acl/user_table.h"
#include "commands/connection/client_info.h"
#include "commands/node_view.h"

namespace torc {
namespace {

void note_failed_login(NodeView& node, ClientState& client, std::string_view reason, std::string_view object,
                       std::string_view user, int64_t now_ms) {
    RefusedAccess refused;
    refused.reason = reason;
    refused.context = "toplevel";
    refused.object = object;
    refused.user = user;
    refused.first_ms = refused.last_ms = now_ms;
    refused.client = client_line(client, node.transactions(), now_ms);
    refused.client.pop_back();
    node.users().note(std::move(refused),
                      static_cast<size_t>(std::stoll(node.config().text("acllog-max-len"))));
}

}  // namespace

bool login_by_password(NodeView& node, ClientState& client, std::string_view user, std::string_view password,
                       int64_t now_ms) {
    if (node.users().login(client, user, password)) return true;
    note_failed_login(node, client, "auth", "AUTH", user, now_ms);
    return false;
}

void login_by_certificate(NodeView& node, ClientState& client, std::span<const std::string> names,
                          int64_t now_ms) {
    for (const std::string& name : names)
        if (node.users().login_without_password(client, name)) return;
    if (!names.empty()) note_failed_login(node, client, "tls-cert", "", names.back(), now_ms);
}

}  // namespace torc
