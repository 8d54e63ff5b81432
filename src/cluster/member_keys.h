// The file `cluster-keys`: this node's key pair, and the public keys of the members that it has admitted. A
// member that shows the same key again needs no password, so changing the password never splits a cluster.
//
// Members vouch for each other: a node that lacks the key of a member of the ring asks its peers for it.
//
// Earlier releases have no keys. A node that finds members but no file is *upgrading*: it admits a member
// whose key it hasn't seen yet by its id alone, as those releases do. That ends for each member when it shows
// a key, and for good when all members of the ring have.
//
// Thread rule: any thread, but save() from one at a time.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/wire/bus_gate.h"

namespace torc {

inline constexpr std::string_view kKeysFileName = "cluster-keys";

class MemberKeys {
  public:
    /// Reads the file, or makes it with `fresh_key` (random) as the private key. A damaged file is replaced,
    /// with a warning. `disk` outlives the result.
    static Result<std::unique_ptr<MemberKeys>> open(Disk& disk, const std::string& directory,
                                                    const BusMembers& members, const BusKey& fresh_key);

    const BusKeyPair& own() const { return own_; }
    bool is_upgrading() const;

    /// Whether the peer is a member that was admitted before, or one that an upgrade has to let in.
    bool recognizes(const BusApplicant& peer, const BusMembers& members) const;
    /// True for a member of the ring whose key is missing, while an admitted member is too old to vouch.
    bool may_lack_voucher(NodeId node, const BusMembers& members) const;
    /// Call for each peer that is admitted, on whatever grounds. Only members' keys are kept.
    void note_admitted(const BusApplicant& peer, const BusMembers& members);
    /// These two implement the functions of BusGate. A vouched key never replaces a stored one.
    std::vector<std::string> key_requests(const BusMembers& members) const;
    std::optional<std::string> on_key_message(std::string_view payload, const BusMembers& members);
    /// Forgets the keys of former members, and ends an upgrade that is complete.
    void update(const BusMembers& members);
    bool is_saved() const;
    /// Writes the file if something has changed. After an error the next call tries again.
    Result<void> save();

  private:
    MemberKeys(Disk& disk, std::string directory, const BusKey& private_key);
    bool decode(std::string_view bytes);
    std::string encode() const;

    Disk& disk_;
    const std::string directory_;
    BusKeyPair own_;  // fixed once open() has returned

    mutable std::mutex mutex_;
    std::map<NodeId, BusKey> keys_;
    std::set<NodeId> unable_to_vouch_;  // members, as of their last handshake
    bool is_upgrading_ = false;
    uint64_t changes_ = 0, saved_changes_ = 0;
};

}  // namespace torc
