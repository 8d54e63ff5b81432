// Gives a running target the setup of a past moment (export/backup_setup.h): before the keys what decides
// their consistency, and after them the ACL users, so that no change of a user can lock the restore out.
//
// Unlike keys, the setup isn't covered by --replace. Who undoes a FLUSHALL doesn't want revoked passwords
// back.
//
// One thread; blocks on the network.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cluster_connection.h"
#include "tools/restore/past_setup.h"
#include "tools/restore/restore_report.h"

namespace torc {

enum class SetupMode : uint8_t {
    automatic,  // `add`, unless the target is the backup's source or only some keys are restored
    compare,    // only names what the target lacks
    add,        // what the target has set in another way stays
    replace,
    skip,
};

/// Sentences on the parts of the setup that the backup doesn't have, and that an RDB file can't hold.
std::vector<std::string> lacking_setup(const PastSetup& past, bool is_to_file);

class SetupRestorer {
  public:
    struct Terms {
        SetupMode mode = SetupMode::automatic;
        bool takes_all_keys = true, is_dry_run = false, is_cluster = false;
        std::string own_user;  // as whom the tool is logged in
    };

    /// The references must outlive this. The report counts refusals.
    SetupRestorer(ClusterConnection& target, const PastSetup& past, Terms terms, RestoreReport& report)
        : target_(target), past_(past), terms_(std::move(terms)), report_(report) {}

    /// Fails if a cluster doesn't make the prefixes linearizable, since no key may be written then.
    Result<void> before_keys();
    Result<void> after_keys();

  private:
    using Words = ClusterConnection::Words;

    Result<void> identify_target();
    Result<void> restore_prefixes();
    Result<void> restore_one_coordinator();
    Result<void> restore_setting(const std::string& directive, const std::string& value);
    Result<void> restore_colocation();
    Result<void> restore_users();
    Result<void> save_users();
    /// Returns nothing if the target refuses it, and then counts that under `what`.
    Result<std::optional<ReplyTree>> ask(std::string_view what, const Words& words,
                                         const std::string& node = {});
    /// As ask(), but a dry run sends nothing. Returns false if the target refuses it.
    Result<bool> change(std::string_view what, const Words& words, const std::string& node = {});
    /// Decides on a part that differs in the target, and counts it if it stays so.
    bool may_write(std::string_view what, bool is_set_in_target);

    ClusterConnection& target_;
    const PastSetup& past_;
    Terms terms_;
    RestoreReport& report_;
};

}  // namespace torc
