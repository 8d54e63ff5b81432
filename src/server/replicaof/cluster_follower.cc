#include "server/replicaof/cluster_follower.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/config.h"
#include "base/io/log.h"
#include "commands/clients.h"
#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "control/control_plane.h"
#include "node/local/core/left_out_file.h"
#include "node/local/core/node_core.h"
#include "node/local/psync/replica_source.h"
#include "node/node.h"
#include "resp/reply_tree.h"
#include "server/clients/own_connection.h"
#include "server/io/thread_name.h"
#include "server/replicaof/follower.h"
#include "server/replicaof/left_out_record.h"

namespace torc {
namespace {

using Stage = LiveImport::Stage;

constexpr std::chrono::milliseconds kRest{1000};
constexpr std::chrono::hours kUntilWoken{24};
/// A frozen peer keeps its link, and can't confirm the claim.
constexpr std::chrono::milliseconds kMaxConfirmationWait{2000}, kConfirmationPoll{10};

std::unexpected<Error> keeps_its_keys() {
    return fail(ErrorKind::exists,
                "the primary requires a full synchronization, but this cluster has keys, which are kept. To "
                "replace them, send REPLICAOF NO ONE, FLUSHALL, and REPLICAOF again");
}

bool is_in_reach(const ClusterCore& cluster, NodeId node) {
    const auto topology = cluster.topology();
    const Peer* const peer = topology->peer(node);
    return node == cluster.self || (peer != nullptr && peer->usable());
}

/// Any node may promote the cluster, since the one that replicates may be down. A node that has only waited
/// for a live one ends just its own wait.
bool promote_cluster(Node& node, ClientState& state, bool was_replica) {
    FollowerClaim& claim = node.core().control->follower_claim();
    if (claim.holder() == 0) return false;
    if (was_replica && !claim.is_own() && is_in_reach(*node.core().cluster, claim.holder())) return false;
    claim.release();
    // The peers get the release anyway, but the reply must not arrive before they have it.
    const std::string_view words[] = {"replicaof", "no", "one"};
    return !state.in_multi && node.view().clients().run_on_peers(state, words, "+OK\r\n");
}

}  // namespace

ClusterFollower::ClusterFollower(Node& node, EventLoop& loop, Tls tls)
    : node_(node), loop_(loop), tls_(std::move(tls)) {}

ClusterFollower::~ClusterFollower() {
    stop();
}

void ClusterFollower::start() {
    const std::lock_guard guard(mutex_);
    if (stopping_.load()) return;
    primary_ = node_.following().primary();
    node_.following().on_primary_change([this] {
        is_outdated_ = true;
        alarm_.ring();
    });
    node_.following().on_promotion(std::bind_front(promote_cluster, std::ref(node_)));
    claim().on_loss([&node = node_.core()] {
        node.follow.stop_following();
        node.config.note("replicaof", "");
    });
    thread_ = std::thread([this] { run(); });
}

void ClusterFollower::stop() {
    const std::lock_guard guard(mutex_);
    stopping_ = true;
    is_outdated_ = true;
    if (!thread_.joinable()) return;
    alarm_.ring();
    thread_.join();
    node_.following().on_primary_change(nullptr);
}

void ClusterFollower::run() {
    name_this_thread("torc-follow");
    Backoff resync_delay = resync_backoff();
    for (update_primary(); !stopping_.load(); update_primary()) {
        const Result<void> followed = primary_.host.empty() ? Result<void>() : follow();
        if (is_outdated_.load() || attempt_.was_up) resync_delay.reset();
        if (is_outdated_.load()) continue;
        if (!followed) warn(followed.error().message);
        if (primary_.host.empty()) {
            alarm_.wait(kRest);  // the peers may yet report a claim that this node has forgotten
        } else if (followed || followed.error().kind == ErrorKind::exists) {
            while (!is_outdated_.load()) alarm_.wait(kUntilWoken);
        } else {
            alarm_.wait(attempt_.was_served ? resync_delay.next() : kRest);
        }
    }
}

void ClusterFollower::update_primary() {
    alarm_.wait(std::chrono::milliseconds(0));
    is_outdated_ = false;
    const FollowBoard::Primary before = std::exchange(primary_, node_.following().primary());
    if (before.number != primary_.number && !before.host.empty())
        log_notice("Stopped replicating from {}:{}", before.host, before.port);
    if (primary_.epoch == 0 || primary_.epoch != before.epoch) forget_position();
    if (primary_.epoch == 0 && claim().is_own()) claim().release();  // as after a start without `replicaof`
    attempt_ = {};
}

FollowerClaim& ClusterFollower::claim() {
    return node_.core().control->follower_claim();
}

/// Waits until the other nodes refuse writes. drops_data_for() finds the keys that they accepted before.
void ClusterFollower::take_claim() {
    if (is_outdated_.load()) return;
    claim().take();
    const auto deadline = std::chrono::steady_clock::now() + kMaxConfirmationWait;
    while (!claim().is_confirmed() && !is_outdated_.load() && std::chrono::steady_clock::now() < deadline)
        alarm_.wait(kConfirmationPoll);
    // A member that is cut off can't know, and may take writes that need no majority.
    const ClusterCore& cluster = *node_.core().cluster;
    const auto topology = cluster.topology();
    const auto knows = [&](const RingMember& member) { return is_in_reach(cluster, member.id); };
    may_have_own_writes_ =
        !claim().is_confirmed() || !std::ranges::all_of(topology->ring->state().members, knows);
}

std::string ClusterFollower::notes_path() const {
    return node_.config().text("dir") + "/cluster-source";
}

void ClusterFollower::forget_position() {
    history_.clear();
    may_have_own_writes_ = false;
    if (!posix_disk().exists(notes_path())) return;
    auto removed = posix_disk().remove(notes_path());
    if (removed) removed = posix_disk().sync_directory(node_.config().text("dir"));
    if (!removed) log_warning("{}", removed.error().message);
}

/// ErrorKind::exists means that retrying is useless until REPLICAOF changes.
Result<void> ClusterFollower::follow() {
    const auto has_keys = cluster_has_keys();
    if (!has_keys) return fail(has_keys.error());
    if (!*has_keys)
        forget_position();
    else if (!posix_disk().exists(notes_path()))
        return keeps_its_keys();
    const bool had_claim = claim().is_own();
    if (!had_claim || !*has_keys) take_claim();
    may_have_own_writes_ |= *has_keys && !had_claim;  // an earlier release began this replication
    const auto ended = LiveImport(import_options(), *this, is_outdated_).run();
    return ended ? Result<void>() : fail(ended.error());
}

/// Asks each node. Fails with ErrorKind::busy if another node replicates too, since each command would run
/// twice.
Result<bool> ClusterFollower::cluster_has_keys() {
    ClusterConnection cluster(LiveImport::with_retries(import_options().to, *this, is_outdated_));
    if (auto connected = cluster.connect(); !connected) return fail(connected.error());
    // DBSIZE waits for the cluster to be up, but with cluster-keyspace-scope node it counts only this node.
    const auto size = cluster.call(0, {"DBSIZE"});
    const auto members = size ? cluster.call(0, {"TORC.MEMBERS"}) : size;
    if (!members) return fail(members.error());
    bool has_keys = size->number() != 0;
    std::vector<std::string> following;
    for (const ReplyTree& member : members->items) {
        if (member["state"].text != "alive" && member["state"].text != "suspect") continue;
        // Repeating this would wait for ever for a member that has just failed.
        const auto replies =
            cluster.ask_once(0, {{"TORC.ON", member["id"].text, "INFO", "replication", "keyspace"}});
        if (!replies) return fail(replies.error());
        const std::string& info = replies->front().text;
        if (replies->front().kind == '-')
            return fail(ErrorKind::busy, fmt::format("waiting for {}: {}", member["client"].text, info));
        has_keys |= info.contains(":keys=");
        if (info.contains("role:slave") && !info.contains("master_in_cluster:1"))
            following.push_back(member["client"].text);
    }
    if (following.size() <= 1) return has_keys;
    return fail(
        ErrorKind::busy,
        fmt::format(
            "only one node may replicate for the whole cluster: send REPLICAOF NO ONE to all but one of {}",
            fmt::join(following, ", ")));
}

LiveImport::Options ClusterFollower::import_options() {
    const Config& config = node_.config();
    const auto number = [&config](const char* name) { return std::atoi(config.text(name).c_str()); };
    const std::string source = fmt::format("{}:{}", primary_.host, primary_.port);
    const auto connect_source = [this](const std::string& node) -> Result<ServerSocket> {
        alarm_.wait(std::chrono::milliseconds(0));  // it may still ring for the change that led here
        if (is_outdated_.load()) return fail(ErrorKind::io, "replication was stopped or reconfigured");
        return connect_to({node, tls_()}, ServerSocket::kNoTimeout, &alarm_);
    };
    const auto login = [&config] { return Login{config.text("masteruser"), config.text("masterauth")}; };
    const auto connect_node = [this, source](const std::string&) {
        return connect_inside(loop_, source, primary_.epoch);
    };
    const int announced = number("replica-announce-port");
    return {.from = {source, connect_source, login, std::chrono::seconds(number("repl-timeout"))},
            .to = {"this cluster", connect_node},
            .notes = notes_path(),
            .snapshot = config.text("dir") + "/source.rdb.tmp",
            .noted_from = "source",  // no address, since a failover changes it
            .noted_to = "cluster",
            .own_port = announced != 0 ? announced : number(tls_() ? "tls-port" : "port"),
            .own_host = config.text("replica-announce-ip"),
            .clock = &node_.clock()};
}

// ---- LiveImport::Owner

Result<bool> ClusterFollower::drops_data_for(const std::string& history) {
    // Each write would come back, and be written again for ever.
    if (history.starts_with(stream_prefix_of(node_.view().cluster()->picture().cluster_id)))
        return fail(ErrorKind::exists, "the primary is a node of this cluster: send REPLICAOF NO ONE");
    auto has_keys = cluster_has_keys();
    if (!has_keys) return has_keys;
    if (*has_keys && (history != history_ || may_have_own_writes_)) return keeps_its_keys();
    if (auto cleared = node_.left_out().clear(); !cleared) return fail(cleared.error());
    history_ = history;
    return has_keys;
}

Result<bool> ClusterFollower::applies_flush(const Flush&) {
    return true;
}

void ClusterFollower::leave_out(const LeftOut& items) {
    (void)record_left_out(node_, items);
}

void ClusterFollower::show(const LiveImport::Report& report) {
    may_have_own_writes_ |= node_.core().cluster->common_bus_version.load() < bus_since::kFollowing;
    attempt_.was_up |= report.stage == Stage::follows;
    if (report.stage == Stage::follows) history_ = report.position.history;
    const uint64_t left_out_before = std::exchange(attempt_.left_out, report.new_losses);
    node_.following().report(primary_.number, [&](FollowFacts& facts) {
        facts.stage = report.stage == Stage::disconnected ? FollowFacts::Stage::connect
                      : report.stage == Stage::follows    ? FollowFacts::Stage::connected
                                                          : FollowFacts::Stage::sync;
        facts.history = report.position.history;
        facts.offset = report.position.offset;
        facts.heard_ms = node_.clock().wall_ms() - report.silent_ms;
        facts.snapshot_bytes = static_cast<int64_t>(report.snapshot_bytes);
        facts.snapshot_read_bytes = static_cast<int64_t>(report.received_bytes);
        facts.refused += attempt_.left_out - left_out_before;
    });
}

void ClusterFollower::say(const std::string& message) {
    attempt_.was_served = true;
    trouble_.reset();
    log_notice("{}", message);
}

void ClusterFollower::warn(const std::string& trouble) {
    node_.following().report_error(primary_.number, trouble);
    if (std::exchange(said_, trouble) != trouble || !trouble_) trouble_.emplace(system_clock());
    trouble_->say(fmt::format("Following {}:{}: {}", primary_.host, primary_.port, trouble));
}

}  // namespace torc
