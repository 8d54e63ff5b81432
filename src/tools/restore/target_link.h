// A connection to the server or cluster that a restore writes to.
//
// It follows the MOVED of a cluster that redirects. A command that the server can't run for now (-LOADING,
// -NOREPLICAS, -INDOUBT and the like) is sent again for a while, so commands must be safe to repeat.
//
// One thread at a time; blocks on the network.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/server_link.h"
#include "resp/reply_tree.h"

namespace torc {

struct TargetAccess {
    ServerAddress address;
    Login login = {};
    std::chrono::milliseconds patience = std::chrono::seconds(30);  // with errors that may pass
};

class TargetLink {
  public:
    using Words = std::vector<std::string_view>;

    explicit TargetLink(TargetAccess access) : access_(std::move(access)) {}

    /// Returns the replies as they came, error replies included. Fails if the connection is lost, the login
    /// or the database is refused, or an error doesn't pass.
    Result<std::vector<std::string>> ask_all(unsigned db, const std::vector<Words>& commands);
    /// An error reply is ErrorKind::refused. `node`: HOST:PORT of another node of the cluster.
    Result<ReplyTree> ask(unsigned db, const Words& words, const std::string& node = {});
    /// As ask(), for a command that must not run twice: it fails at -INDOUBT.
    Result<void> run_once(unsigned db, const Words& words);
    /// As ask_all(), but repeats no command and follows no redirection.
    Result<std::vector<ReplyTree>> ask_once(unsigned db, const std::vector<Words>& commands);
    /// The number of databases that SELECT takes.
    Result<unsigned> databases();
    /// Frees the connections and their buffers. The next command connects again.
    void disconnect() { links_.clear(); }

  private:
    Result<ServerLink*> link_to(const std::string& node);
    Result<std::vector<std::string>> ask_node(const std::string& node, unsigned db,
                                              const std::vector<Words>& commands);
    Result<std::vector<std::string>> insist(const std::string& node, unsigned db,
                                            const std::vector<Words>& commands, bool may_repeat);

    TargetAccess access_;
    std::map<std::string, std::unique_ptr<ServerLink>> links_;  // by HOST:PORT
};

/// The text of an error reply, without its mark and its line end.
inline std::string_view error_text_of(std::string_view reply) {
    return reply.substr(1, reply.size() - 3);
}

}  // namespace torc
