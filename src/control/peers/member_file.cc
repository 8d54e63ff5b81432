#include "control/peers/member_file.h"

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"

namespace torc {
namespace {

constexpr std::string_view kMembersFile = "cluster-members";

/// Leaves out the facts that change all the time, and aren't worth a write.
std::string encode_addresses(std::vector<MemberFacts> members) {
    for (MemberFacts& facts : members) {
        facts.incarnation = facts.version = facts.ring_epoch = facts.actor = 0;
        facts.started_ms = 0;
        facts.unsettled.clear();
    }
    return encode_members(members);
}

}  // namespace

std::vector<MemberFacts> MemberFile::load() const {
    const auto saved = load_cluster_file(disk_, directory_, kMembersFile);
    if (saved) return decode_members(*saved).value_or(std::vector<MemberFacts>());
    if (saved.error().kind != ErrorKind::not_found) log_warning("{}", saved.error().message);
    return {};
}

bool MemberFile::save(WorkerHost& host, std::vector<MemberFacts> members) {
    if (is_writing_) return false;
    std::string addresses = encode_addresses(members);
    if (addresses == saved_addresses_) return true;
    is_writing_ = true;
    host.run_blocking([this, members = std::move(members), addresses = std::move(addresses)] {
        if (const auto saved = store_cluster_file(disk_, directory_, kMembersFile, encode_members(members)))
            saved_addresses_ = addresses;
        else
            log_warning("{}", saved.error().message);
        is_writing_ = false;
    });
    return true;
}

}  // namespace torc
