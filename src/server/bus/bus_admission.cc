#include "server/bus/bus_admission.h"

#include <utility>

#include "base/config/config.h"
#include "commands/acl/admin_passwords.h"
#include "server/io/disk_pool.h"

namespace torc {
namespace {

constexpr int64_t kSaveKeysAgainNs = 1'000'000'000;

}  // namespace

BusAdmission::BusAdmission(const Config& config, const UserTable& users, const Clock& clock,
                           DiskPool& disk_pool, std::unique_ptr<MemberKeys> keys,
                           std::function<BusMembers()> members)
    : config_(config),
      users_(users),
      clock_(clock),
      disk_pool_(disk_pool),
      keys_(std::move(keys)),
      members_(std::move(members)),
      has_secret_(!config.text("cluster-secret").empty()),
      has_tls_(config.text("tls-cluster") == "yes") {}

BusCredentials BusAdmission::credentials() const {
    BusCredentials credentials{.keys = keys_->own(), .is_upgrading = keys_->is_upgrading()};
    if (has_secret_) return credentials;
    const AdminPasswords passwords = admin_passwords(users_);
    credentials.passwords = passwords.hashes.empty() ? passwords.application_hashes : passwords.hashes;
    return credentials;
}

BusRefusal BusAdmission::admit(const BusApplicant& peer) {
    const BusMembers members = members_();
    const BusRefusal refusal = judge(peer, members);
    if (refusal == BusRefusal::none) keys_->note_admitted(peer, members);
    return refusal;
}

BusRefusal BusAdmission::judge(const BusApplicant& peer, const BusMembers& members) const {
    if (has_secret_ || keys_->recognizes(peer, members)) return BusRefusal::none;
    if (const AdminPasswords passwords = admin_passwords(users_); !passwords.is_open) {
        const bool is_enough = keys_->may_lack_voucher(peer.node, members)
                                   ? peer.knows_password || has_tls_
                                   : peer.knows_password && !passwords.hashes.empty();
        return is_enough ? BusRefusal::none : BusRefusal::password;
    }
    return has_tls_ || peer.is_local || !config_.live.protected_mode.load() ? BusRefusal::none
                                                                            : BusRefusal::protected_mode;
}

void BusAdmission::on_tick() {
    keys_->update(members_());
    if (is_saving_ || keys_->is_saved() || clock_.monotonic_ns() < next_save_ns_) return;
    is_saving_ = true;
    disk_pool_.submit([this] {
        save_keys();
        is_saving_ = false;
    });
}

void BusAdmission::save_keys() {
    const auto saved = keys_->save();
    if (saved) return unsaved_.over("The members' keys can be written again");
    unsaved_.say("The members' keys can't be written: " + saved.error().message);
    next_save_ns_ = clock_.monotonic_ns() + kSaveKeysAgainNs;
}

}  // namespace torc
