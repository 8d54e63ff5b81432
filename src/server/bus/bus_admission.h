// Admits peers to the bus. The handshake has compared cluster-secret. Then the first matching rule decides:
//
//   cluster-secret is set                      admitted: the secret was the proof
//   a member that this node recognizes         admitted (cluster/member_keys.h)
//   clients need a password                    admitted if it proves one (commands/acl/admin_passwords.h)
//   tls-cluster is set                         admitted: a client needs no more than a certificate either
//   protected-mode is on                       admitted if it runs on this machine
//   otherwise                                  admitted
//
// Releases before 0.4.0 admit any node by its certificate alone, or by an application's password if no
// administrator has one, and they vouch for no keys. While the ring has such a member, the same proofs admit
// a member whose key this node lacks. They give full control through the old member anyway.
//
// Both ends of a link apply the rules, with the passwords and settings of that moment.
//
// Thread rule: as BusGate's.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/io/repeated_warning.h"
#include "base/time.h"
#include "cluster/member_keys.h"
#include "cluster/wire/bus_gate.h"

namespace torc {

class Config;
class DiskPool;
class UserTable;

class BusAdmission final : public BusGate {
  public:
    /// `members` is called from any thread. The references outlive this.
    BusAdmission(const Config& config, const UserTable& users, const Clock& clock, DiskPool& disk_pool,
                 std::unique_ptr<MemberKeys> keys, std::function<BusMembers()> members);

    BusCredentials credentials() const override;
    BusRefusal admit(const BusApplicant& peer) override;
    std::vector<std::string> key_requests() const override { return keys_->key_requests(members_()); }
    std::optional<std::string> on_key_message(std::string_view payload) override {
        return keys_->on_key_message(payload, members_());
    }
    void on_tick() override;

  private:
    BusRefusal judge(const BusApplicant& peer, const BusMembers& members) const;
    void save_keys();

    const Config& config_;
    const UserTable& users_;
    const Clock& clock_;
    DiskPool& disk_pool_;
    const std::unique_ptr<MemberKeys> keys_;
    const std::function<BusMembers()> members_;
    const bool has_secret_, has_tls_;
    std::atomic<bool> is_saving_{false};  // while set, the fields below belong to the disk pool
    RepeatedWarning unsaved_{clock_};
    int64_t next_save_ns_ = 0;
};

}  // namespace torc
