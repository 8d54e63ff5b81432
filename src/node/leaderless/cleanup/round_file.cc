#include "node/leaderless/cleanup/round_file.h"

#include <fmt/format.h>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/paxos/node_identity.h"
#include "cluster/wire/wire.h"
#include "engine/format/loss_mark.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/node_core.h"

namespace torc {
namespace {

/// No log reaches this LSN. It marks a directory whose data predates switching the log off.
constexpr Lsn kUnlogged = UINT64_MAX;

}  // namespace

Result<void> choose_reaping_default(Disk& disk, Config& config) {
    const std::string directory = config.text("dir"), mark = directory + "/cluster-auto-reaping";
    if (disk.exists(mark)) return {};
    if (!disk.exists(fmt::format("{}/{}", directory, kNodeFileName))) return replace_file(disk, mark, "");
    if (!config.was_given("early-reaping")) config.note("early-reaping", "no");
    return {};
}

RoundFile::RoundFile(NodeCore& node)
    : node_(node),
      rounds_(*node.cluster->rounds),
      directory_(node.config.text("dir")),
      trouble_(node.environment.clock),
      self_replacement_(node) {}

Result<void> RoundFile::open(bool has_gaps) {
    auto notes = load();
    if (!notes) return fail(notes.error());
    Disk& disk = node_.environment.disk;
    const std::string loss_mark = fmt::format("{}/{}", directory_, kLossMarkName);
    const bool is_marked = disk.exists(loss_mark);
    // Without a fence in the file nothing was purged early, so the other members still have the lost
    // tombstones.
    if ((has_gaps || is_marked) && *notes && (*notes)->fence != 0) (*notes)->reached = 0;
    rounds_.open(*notes, node_.cluster->topology()->ring->state(), node_.cluster->is_empty());
    is_replaced_ = disk.exists(fmt::format("{}/{}", directory_, kReplacedMarkName));
    if (is_behind() && !rounds_.is_automatic()) return fail(ErrorKind::refused, remedy());
    if (is_marked && rounds_.reached() >= rounds_.fence()) (void)disk.remove(loss_mark);
    // Save at once: a log that was too short will grow, and under a newer ring a directory without the file
    // looks new.
    if (const auto saved = save(); !saved) trouble_.say("early reaping: " + saved.error().message);
    return {};
}

void RoundFile::step() {
    const bool was_behind = is_behind();
    if (const auto saved = save(); !saved) trouble_.say("early reaping: " + saved.error().message);
    if (!was_behind || rounds_.is_automatic()) return self_replacement_.step(was_behind);
    if (node_.is_stopping.load()) return;
    log_warning("{}", remedy());
    node_.request_stop();
}

bool RoundFile::is_behind() {
    if (is_replaced_ && !node_.cluster->topology()->ring->is_member(node_.cluster->self))
        is_replaced_ = !node_.environment.disk.remove(fmt::format("{}/{}", directory_, kReplacedMarkName));
    return !is_replaced_ && rounds_.is_behind();
}

Result<std::optional<RoundNotes>> RoundFile::load() {
    const std::string path = fmt::format("{}/{}", directory_, kRoundFileName);
    if (!node_.environment.disk.exists(path)) return std::nullopt;
    const auto bytes = load_cluster_file(node_.environment.disk, directory_, kRoundFileName);
    if (!bytes && bytes.error().kind != ErrorKind::corrupt) return fail(bytes.error());
    WireReader in(bytes ? std::string_view(*bytes) : std::string_view());
    RoundNotes notes{in.u64(), in.u64(), in.u64()};
    const Lsn synced = in.u64();
    while (in.ok() && in.left() != 0) notes.barred.push_back(in.u64());
    if (!in.finished())
        return fail(ErrorKind::corrupt, path + ": damaged; start this node with --cluster-replace " +
                                            node_name(node_.cluster->self));
    // `synced` may be the time of a start that logged nothing, and after a reboot the log is behind the
    // clock.
    const Lsn now = static_cast<Lsn>(node_.environment.clock.wall_ms()) << 16;
    if (std::max(node_.store->log().last_lsn(), now - 1) < synced && !node_.cluster->is_empty())
        notes.reached = 0;
    rounds_.set_refilling(synced == kUnlogged && node_.cluster->is_empty());
    return notes;
}

Result<void> RoundFile::save() {
    const bool is_logged = node_.store->log_enabled();
    const auto notes = rounds_.to_save(is_outdated_ && is_logged);
    if (!notes) return {};
    Log& log = node_.store->log();
    const Lsn last = is_logged ? log.last_lsn() : kUnlogged;
    if (is_logged && log.synced_lsn() < last) {
        log.flush();
        if (auto synced = log.sync(); !synced) return synced;
        if (log.synced_lsn() < last) return {};  // another thread is still writing it
    }
    WireWriter out;
    for (const uint64_t field : {notes->cluster_id, notes->reached, notes->fence, last}) out.u64(field);
    for (const NodeId id : notes->barred) out.u64(id);
    if (auto stored = store_cluster_file(node_.environment.disk, directory_, kRoundFileName, out.bytes());
        !stored)
        return stored;
    is_outdated_ = !is_logged;
    rounds_.saved(*notes, [this, topology = node_.cluster->topology()] {
        ShardSet shards;
        for (unsigned shard = 0; shard < kShards; ++shard)
            shards[shard] = node_.cluster->foreign(*topology->ring, static_cast<ShardId>(shard)).bytes > 0;
        return shards;
    });
    return {};
}

std::string RoundFile::remedy() const {
    return fmt::format(
        "The data in {} is an older copy or has lost records. It could bring back deleted keys whose "
        "tombstones the cluster has purged (early-reaping). To set it aside and come back under a new id, "
        "start this node with cluster-seeds and --cluster-replace {}",
        directory_, node_name(node_.cluster->self));
}

}  // namespace torc
