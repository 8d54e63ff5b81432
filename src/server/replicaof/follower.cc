#include "server/replicaof/follower.h"

#include <fmt/format.h>

#include "base/config/config.h"
#include "base/io/disk.h"
#include "base/io/log.h"
#include "base/random/secure_random.h"
#include "base/time.h"
#include "client/command_pipe.h"
#include "node/local/psync/follow_board.h"
#include "node/node.h"
#include "server/clients/own_connection.h"
#include "server/io/thread_name.h"
#include "server/replicaof/source_link.h"

namespace torc {
namespace {

constexpr std::chrono::milliseconds kFirstWait{500}, kMaxReconnectWait{2000};
constexpr std::chrono::hours kForever{24};
/// stop() waits this long for the node to apply the received commands.
constexpr std::chrono::seconds kLastWait{5};

}  // namespace

Follower::Follower(Node& node, EventLoop& loop, Tls tls)
    : node_(node),
      loop_(loop),
      tls_(std::move(tls)),
      trouble_(std::in_place, system_clock()),
      refusals_(system_clock()) {}

Follower::~Follower() {
    stop();
}

std::string Follower::position_path() const {
    return node_.config().text("dir") + "/source-position";
}

/// Returns the position that the last run saved. The file is removed first, since any change outdates it.
SourcePosition Follower::take_position() {
    Disk& disk = posix_disk();
    const std::string path = position_path();
    if (!disk.exists(path)) return {};
    const auto text = read_file(disk, path);
    const bool is_gone = disk.remove(path) && disk.sync_directory(node_.config().text("dir"));
    const auto position = text && is_gone ? parse_position(*text) : std::nullopt;
    if (!position) log_warning("{} can't be used: a full synchronization with the primary is needed", path);
    return position.value_or(SourcePosition());
}

void Follower::start() {
    const std::lock_guard guard(mutex_);
    if (stopping_.load()) return;
    position_ = take_position();
    epoch_ = node_.following().epoch();
    node_.following().on_primary_change([this] { alarm_.ring(); });
    thread_ = std::thread([this] { run(); });
}

/// Drops the data of an incomplete synchronization, and admits clients again. Returns false if it has to be
/// retried.
bool Follower::drop_half_replaced() {
    if (!node_.is_half_replaced()) return true;
    const auto drop = [this]() -> Result<void> {
        auto inside = connect_inside(loop_, "source:0");
        if (!inside) return fail(inside.error());
        CommandPipe pipe(std::move(*inside));
        if (auto sent = pipe.send({"FLUSHALL"}); !sent) return sent;
        if (auto sent = pipe.send({"FUNCTION", "FLUSH"}); !sent) return sent;
        if (auto done = pipe.flush(); !done) return done;
        if (pipe.refused() != 0) return fail(ErrorKind::refused, pipe.first_refusal());
        return node_.end_replacing();
    };
    if (const auto dropped = drop(); !dropped) {
        trouble_->say("The data of an incomplete synchronization can't be dropped: " +
                      dropped.error().message);
        return false;
    }
    log_warning("Dropping the data of an incomplete synchronization with the primary");
    return true;
}

void Follower::run() {
    name_this_thread("torc-follow");
    Backoff backoff(kFirstWait, kMaxReconnectWait, secure_random_seed());
    Backoff resync_delay = resync_backoff();
    while (!stopping_.load()) {
        const FollowBoard::Primary primary = node_.following().primary();
        // Between two epochs clients may have written.
        if (primary.epoch != epoch_) position_ = {};
        epoch_ = primary.epoch;
        if (!drop_half_replaced()) {
            alarm_.wait(kMaxReconnectWait);
            continue;
        }
        if (primary.host.empty()) {
            alarm_.wait(kForever);
            continue;
        }
        follow_once();
        const bool is_another = node_.following().primary().number != primary.number;
        if (was_up_ || is_another) backoff.reset();
        if ((was_up_ && !wasted_snapshot_) || is_another) resync_delay.reset();
        if (!is_another && !stopping_.load())
            alarm_.wait(wasted_snapshot_ ? resync_delay.next() : backoff.next());
    }
    const std::lock_guard guard(mutex_);
    has_ended_ = true;
    ended_.notify_all();
}

void Follower::follow_once() {
    const FollowBoard::Primary primary = node_.following().primary();
    if (primary.host.empty() || primary.epoch != epoch_) return;
    SourceLink link({node_, loop_, alarm_, stopping_, *trouble_, refusals_, tls_()}, primary, position_);
    {
        const std::lock_guard guard(mutex_);
        link_ = &link;
    }
    const Error why = link.run();
    {
        const std::lock_guard guard(mutex_);
        link_ = nullptr;
    }
    was_up_ = link.was_up();
    wasted_snapshot_ = link.had_snapshot() && !(was_up_ && position_.is_known());
    if (stopping_.load()) return;
    if (node_.following().primary().number != primary.number)
        return log_notice("Stopped replicating from {}:{}", primary.host, primary.port);
    node_.following().report_error(primary.number, why.message);
    const std::string trouble = fmt::format("Following {}:{}: {}", primary.host, primary.port, why.message);
    // A new error is logged at once, and so is each wasted snapshot.
    if (was_up_ || wasted_snapshot_ || std::exchange(said_, trouble) != trouble)
        trouble_.emplace(system_clock());
    trouble_->say(trouble);
}

void Follower::stop() {
    {
        std::unique_lock lock(mutex_);
        stopping_ = true;
        if (!thread_.joinable()) return;
        alarm_.ring();
        if (!ended_.wait_for(lock, kLastWait, [this] { return has_ended_; }) && link_ != nullptr)
            link_->break_off();
    }
    thread_.join();
    node_.following().on_primary_change(nullptr);
}

void Follower::keep_position() {
    if (!position_.is_known() || epoch_ == 0 || epoch_ != node_.following().epoch()) return;
    const auto written = replace_file(posix_disk(), position_path(), position_text(position_));
    if (!written) log_warning("{}", written.error().message);
}

}  // namespace torc
