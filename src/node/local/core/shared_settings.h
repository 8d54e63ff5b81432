// Keeps the shared directives (Directive::is_shared) alike on all nodes. They travel in the map of the users
// and follow its rules (shared_users.h): a directive is each node's own until CONFIG SET names it, and from
// then on the later of a command and an edit wins.
//
//   "CONFIG NAME"          the value that CONFIG SET has given
//   "CONFIG NAME DIGEST"   a configuration was edited to the value with this digest. If that came after the
//                          command, the nodes that are configured with this value use it
//
// No user's name has a space, so a node that doesn't know these entries only passes them on.
//
// Thread rule: any thread, with the map's mutex held, except for apply().
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "node/local/core/replicated_map.h"

namespace torc {

class Config;

class SharedSettings {
  public:
    using Texts = std::map<std::string, std::string>;  // by name
    /// The users' map. `note` gives an entry a new stamp, even if its text stays the same.
    struct Map {
        const ReplicatedMap::Entries& entries;
        std::function<void(const std::string& name, std::optional<std::string> text)> note;
        std::mutex& mutex;
    };

    /// `config` must be as it was loaded. The references must outlive this.
    SharedSettings(Config& config, Map map);

    /// Enters what CONFIG SET has changed on this node since the last call, and returns it.
    Texts gather();
    /// Takes notice of a peer's entry. Returns false if that is no setting.
    bool adopt(std::string_view entry);
    /// Brings the node's directives up to date. It may wait for another thread's CONFIG SET.
    void apply();

    /// Returns what the next start needs for notice_edits(). No name is that of a user's part.
    Texts fingerprints() const;
    /// Finds the directives that were edited since `stored` was written, and removes its lines from there.
    void notice_edits(Texts& stored);
    void warn_of_ignored_values() const;

  private:
    struct Configured {
        std::string value;
        std::string digest_before_rewrite = {};  // empty unless CONFIG REWRITE has written `value`
    };

    const std::string& in_force(const std::string& name) const;

    Config& config_;
    const Map map_;
    std::map<std::string, Configured, std::less<>> configured_;
    std::set<std::string> outdated_;  // the directives that apply() has to look at
    std::mutex apply_mutex_;          // taken before the map's mutex
};

}  // namespace torc
