#include "node/local/psync/follower_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/random/secure_random.h"
#include "bus/worker_host.h"
#include "commands/call.h"
#include "commands/functions.h"
#include "commands/node_view.h"
#include "engine/store.h"
#include "keyspace/key_news.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/client_registry.h"
#include "node/local/psync/follow_board.h"
#include "rdb/rdb_writer.h"
#include "resp/command_text.h"

namespace torc {
namespace {

/// A replica's output is refilled when it has fallen below this size.
constexpr size_t kMaxUnsent = 1 << 20;
constexpr size_t kPieceBytes = 512 * 1024;
constexpr int64_t kCheckMs = 1000, kOwnPauseMs = 3 * kCheckMs;
constexpr double kKeepalivesPerFile = 1000;  // sent while the file is written

std::string new_stream_id(std::string id = {}) {
    std::array<std::byte, 20> bytes;
    fill_secure_random(bytes);
    for (const std::byte byte : bytes) id += fmt::format("{:02x}", static_cast<unsigned>(byte));
    id.resize(2 * bytes.size());
    return id;
}

/// An RDB file without keys is small enough to be a reply.
void reply_with_functions(Call& call, bool by_stream) {
    std::string file;
    RdbWriter out([&file](std::string_view piece) {
        file += piece;
        return Result<void>();
    });
    out.begin(call.now_ms);
    for (const auto& library : call.node.functions().libraries()) out.add_function(library->code);
    (void)out.end();
    if (by_stream) call.reply.simple(fmt::format("FULLRESYNC {} 0", new_stream_id()));
    call.reply.raw(fmt::format("${}\r\n{}", file.size(), file));
    call.client.close_after_reply = true;
}

/// After -NOMASTERLINK a Redis replica waits a second. After -ERR it reconnects at once, again and again, so
/// only tools get that: they announce no port, and give up.
void refuse_follower(Call& call, const Followers::Introduction& itself, const Error& error) {
    const bool retries = error.kind == ErrorKind::busy || itself.port != 0;
    call.reply.error(fmt::format("{} {}", retries ? "NOMASTERLINK" : "ERR", error.message));
}

}  // namespace

FollowerTable::FollowerTable(const Config& config, const Clock& clock, Disk& disk, ClientRegistry& clients,
                             const FollowBoard& own_primary, std::atomic<unsigned>& listeners)
    : config_(config),
      clock_(clock),
      disk_(disk),
      clients_(clients),
      own_primary_(own_primary),
      listeners_(listeners) {}

void FollowerTable::attach(Store& store, std::unique_ptr<ReplicaSource> source) {
    store_ = &store;
    source_ = std::move(source);
}

// ---- registration

void FollowerTable::introduce(ClientState& client, const Introduction& itself) {
    ClientCore& core = clients_.core_of(client);
    const std::lock_guard guard(mutex_);
    if (core.follower == nullptr) {
        core.follower = std::make_shared<FollowerLink>();
        core.follower->client = client.id;
        core.follower->address = client.address.substr(0, client.address.rfind(':'));
        core.follower->handle = core.handle;
    }
    core.follower->itself = itself;
}

Followers::Introduction FollowerTable::introduction(const ClientState& client) const {
    const ClientCore& core = clients_.core_of(client);
    const std::lock_guard guard(mutex_);
    return core.follower == nullptr ? Introduction{} : core.follower->itself;
}

void FollowerTable::remove(ClientCore& client) {
    if (client.follower == nullptr) return;
    const std::lock_guard guard(mutex_);
    std::erase(followers_, client.follower);
}

void FollowerTable::acknowledge(ClientState& client, uint64_t offset, uint64_t synced_offset) {
    const auto& follower = clients_.core_of(client).follower;
    if (follower == nullptr) return;
    const std::lock_guard guard(mutex_);
    follower->acknowledged = std::max(follower->acknowledged, offset);
    follower->synced = synced_offset;
    follower->acknowledged_ms = clock_.wall_ms();
}

// ---- synchronization

/// True if the backlog has the first byte that the replica lacks, or that byte comes next.
bool FollowerTable::continues(std::string_view stream, int64_t offset) const {
    if (id_.empty() || stream != id_ || offset < 1) return false;
    const auto has = static_cast<uint64_t>(offset) - 1;
    return has >= stream_.first() && has <= stream_.end();
}

void FollowerTable::begin_stream(WorkerHost& host) {
    if (id_.empty()) {
        id_ = new_stream_id(source_->stream_prefix());
        source_->start(host);
    }
    stream_.forget_database();
}

void FollowerTable::end_stream() {
    source_->stop();
    id_.clear();
    has_torc_replica_ = false;
    stream_.trim(stream_.end());
    bytes_.store(stream_.bytes(), std::memory_order_relaxed);
}

void FollowerTable::begin_snapshot(WorkerHost& host, bool field_expiry) {
    begin_stream(host);
    std::string path = fmt::format("{}/export-{:016x}.tmp", config_.text("dir"),
                                   static_cast<uint64_t>(clock_.monotonic_ns()));
    job_ = std::make_shared<SnapshotJob>(*source_, host, disk_, std::move(path), field_expiry,
                                         [this] { snapshot_ended(); });
    job_offset_ = stream_.end();
    job_->begin();
}

void FollowerTable::follow(Call& call, std::string_view stream, int64_t offset) {
    // This node's data may be empty or outdated, and would replace the follower's.
    if (own_primary_.epoch() != 0 && !own_primary_.is_linked())
        return call.reply.error("NOMASTERLINK Can't SYNC while not connected with my master");
    const Introduction itself = introduction(call.client);
    if (itself.only_functions) return reply_with_functions(call, !stream.empty());
    if (const auto admitted = source_->admits_replica(); !admitted)
        return refuse_follower(call, itself, admitted.error());
    introduce(call.client, itself);
    ClientCore& client = clients_.core_of(call.client);
    FollowerLink& follower = *client.follower;
    const std::lock_guard guard(mutex_);
    if (follower.state != FollowerLink::State::introduces_itself) return;  // a repeated PSYNC
    const bool by_stream = !stream.empty();
    const bool is_torc = itself.field_expiry && !itself.only_data;
    follower.acknowledges = by_stream;
    follower.connection = &call.client;
    follower.progress_ms = follower.acknowledged_ms = alone_since_ms_ = call.now_ms;
    if (by_stream && continues(stream, offset)) {
        follower.sent = static_cast<uint64_t>(offset) - 1;
        follower.state = FollowerLink::State::follows;
        ++partial_syncs_;
        call.reply.simple(follower.itself.knows_continue_id ? "CONTINUE " + id_ : "CONTINUE");
    } else {
        const bool field_expiry = follower.itself.field_expiry || config_.text("repl-field-expiry") == "yes";
        const bool changes_dialect = is_torc && !has_torc_replica_;
        if (job_ != nullptr && (id_.empty() || job_->has_field_expiry() != field_expiry || changes_dialect))
            return call.reply.error(
                "LOADING Torc is making a snapshot for another replica: try again in a moment");
        if (by_stream && stream != "?") ++refused_partial_syncs_;
        ++full_syncs_;
        if (job_ == nullptr) begin_snapshot(client.thread.host, field_expiry);
        follower.file = job_;
        follower.sent = job_offset_;
        follower.state = FollowerLink::State::waits_for_file;
        if (by_stream) call.reply.simple(fmt::format("FULLRESYNC {} {}", id_, job_offset_));
    }
    if (is_torc) has_torc_replica_ = true;
    call.client.follows = true;
    if (followers_.empty()) pinged_ms_ = call.now_ms;
    followers_.push_back(client.follower);
    client.handle->wake();
    log_notice("{} {} this node's data{}", call.client.address,
               follower.itself.only_data ? "copies" : "replicates",
               follower.file == nullptr ? ", resuming at its last offset" : "");
}

void FollowerTable::snapshot_ended() {
    const std::lock_guard guard(mutex_);
    append_field_expiry_script();
    for (const auto& follower : followers_) {
        if (follower->state != FollowerLink::State::waits_for_file) continue;
        if (follower->itself.only_data && job_->field_expiry_keys().is_expected())
            log_warning("The RDB file has hash fields without their expiry, because repl-field-expiry is no");
        follower->handle->wake();
    }
    job_ = nullptr;
}

// ---- sending

ReplicaDialect FollowerTable::dialect() const {
    return {config_.text("repl-field-expiry") == "yes", has_torc_replica_.load()};
}

void FollowerTable::append_field_expiry_script() {
    if (job_ == nullptr || id_.empty()) return;
    const std::string script = job_->field_expiry_keys().take_script();
    if (script.empty()) return;
    stream_.append(script);
    wake_idle();
}

void FollowerTable::append(const ChangeDraft& draft) {
    append_field_expiry_script();
    stream_.append(draft);
}

uint64_t FollowerTable::publish(ChangeDraft& draft) {
    const std::lock_guard guard(mutex_);
    if (!draft.empty()) append(draft);
    draft.clear();
    wake_idle();
    return stream_.end();
}

bool FollowerTable::publish_if(const ChangeDraft& draft, const std::function<bool()>& is_current) {
    const std::lock_guard guard(mutex_);
    if (!is_current()) return false;
    if (draft.empty()) return true;
    append(draft);
    wake_idle();
    return true;
}

void FollowerTable::publish_removal(DbId db, std::string_view key) {
    if ((listeners_.load(std::memory_order_relaxed) & KeyNews::kFollowed) == 0) return;
    ChangeDraft draft;
    draft.add(db, {"DEL", key});
    publish(draft);
}

void FollowerTable::wake_idle() {
    bytes_.store(stream_.bytes(), std::memory_order_relaxed);
    if (stream_.bytes() > 2 * backlog_bytes_) trim();
    for (const auto& follower : followers_)
        if (follower->is_idle.exchange(false)) follower->handle->wake();
}

void FollowerTable::trim() {
    uint64_t needed = stream_.end() - std::min<uint64_t>(stream_.end(), backlog_bytes_);
    for (const auto& follower : followers_) needed = std::min(needed, follower->sent);
    if (job_ != nullptr) needed = std::min(needed, job_offset_);
    stream_.trim(needed);
    bytes_.store(stream_.bytes(), std::memory_order_relaxed);
}

bool FollowerTable::feed(ClientCore& client) {
    FollowerLink& follower = *client.follower;
    if (!client.state->follows) return true;
    return follower.file != nullptr ? send_file(client, follower) : send_stream(client, follower);
}

bool FollowerTable::send_file(ClientCore& client, FollowerLink& follower) {
    switch (follower.file->state()) {
        case SnapshotJob::State::runs:
            if (!follower.wants_keepalive.exchange(false)) return true;
            // A client that only downloads the file gets keepalives in proportion to the progress, so that it
            // can show a progress bar. A replica gets one.
            do {
                client.output.push_back('\n');
            } while (++follower.keepalives < follower.file->progress() * kKeepalivesPerFile &&
                     follower.itself.only_data);
            return true;
        case SnapshotJob::State::failed:
            if (client.pause != Pause::closing)
                client.output.append(
                    fmt::format("-ERR the snapshot failed: {}\r\n", follower.file->error().message));
            client.start_closing(false);
            return true;
        case SnapshotJob::State::done:
            break;
    }
    if (follower.read_failed) {
        log_warning(
            "The snapshot for replica {} can't be read back from the disk: it needs a new full "
            "synchronization",
            follower.address);
        return false;
    }
    const uint64_t size = follower.file->bytes();
    if (follower.state == FollowerLink::State::waits_for_file) {
        const std::lock_guard guard(mutex_);
        follower.state = FollowerLink::State::is_sent_file;
        follower.progress_ms = client.thread.now_ms;
        client.output.append(fmt::format("${}\r\n", size));
    }
    if (follower.reads && follower.piece_is_there.exchange(false)) {
        follower.reads = false;
        follower.progress_ms = client.thread.now_ms;
        client.output.append(follower.piece);
        follower.file_sent += follower.piece.size();
    }
    if (follower.file_sent < size) {
        if (!follower.reads && client.output.size() < kMaxUnsent) read_ahead(client, follower);
        return true;
    }
    follower.file = nullptr;
    if (follower.itself.only_data) {
        client.start_closing(false);
        return true;
    }
    {
        const std::lock_guard guard(mutex_);
        follower.state = FollowerLink::State::follows;
    }
    return send_stream(client, follower);
}

void FollowerTable::read_ahead(ClientCore& client, FollowerLink& follower) {
    follower.reads = true;
    client.thread.host.run_blocking(
        [follower = client.follower, file = follower.file, at = follower.file_sent] {
            follower->piece.resize(std::min<uint64_t>(kPieceBytes, file->bytes() - at));
            const auto read = file->read_at(at, follower->piece);
            if (!read || *read != follower->piece.size()) follower->read_failed = true;
            follower->piece_is_there = true;
            follower->handle->wake();
        });
}

bool FollowerTable::send_stream(ClientCore& client, FollowerLink& follower) {
    if (client.output.size() >= kMaxUnsent) return true;
    const std::lock_guard guard(mutex_);
    // After break_off() it must get nothing more.
    if (follower.sent < stream_.first() || client.state->close_asap) return false;
    follower.sent += stream_.read(follower.sent, kMaxUnsent - client.output.size(), client.output);
    follower.is_idle = follower.sent == stream_.end();
    // A replica gets no change that a crash of this node could undo (invariant 13).
    client.seen_lsn = std::max(client.seen_lsn, store_->log().last_lsn());
    return true;
}

void FollowerTable::break_off() {
    const std::lock_guard guard(mutex_);
    if (id_.empty()) return;
    id_ = new_stream_id(source_->stream_prefix());
    disconnect_all();
}

void FollowerTable::disconnect_all() {
    for (const auto& follower : followers_)
        if (clients_.kill(follower->client))
            log_notice("Replica {} is disconnected and needs a full synchronization", follower->address);
}

// ---- timers

bool FollowerTable::is_stream_awaited() const {
    return std::ranges::any_of(followers_, [this](const auto& follower) {
        return follower->state == FollowerLink::State::follows && stream_.end() - follower->sent < kMaxUnsent;
    });
}

void FollowerTable::on_timer(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    if (id_.empty()) return;
    if (const auto fed = source_->on_timer(is_stream_awaited()); !fed) {
        log_warning("The stream for Redis replicas ends: {}", fed.error().message);
        disconnect_all();
        return end_stream();
    }
    if (now_ms >= checked_ms_ && now_ms - checked_ms_ < kCheckMs) return;
    // After a pause of this process, or a jump of the clock, the silence isn't the followers' fault.
    if (std::abs(now_ms - std::exchange(checked_ms_, now_ms)) > kOwnPauseMs)
        for (const auto& follower : followers_) follower->progress_ms = now_ms;
    backlog_bytes_ = std::stoull(config_.text("repl-backlog-size"));
    for (const auto& follower : followers_) {
        if (follower->state != FollowerLink::State::waits_for_file) continue;
        follower->wants_keepalive = true;
        follower->handle->wake();
    }
    drop_slow(now_ms);
    drop_silent(now_ms);
    if (!followers_.empty()) {
        alone_since_ms_ = now_ms;
        ping(now_ms);
    }
    trim();
    const int64_t ttl_seconds = source_->linger_seconds(std::stoll(config_.text("repl-backlog-ttl")));
    if (ttl_seconds == 0 || (now_ms - alone_since_ms_) / 1000 < ttl_seconds || job_ != nullptr) return;
    end_stream();
}

void FollowerTable::ping(int64_t now_ms) {
    if (std::abs(now_ms - pinged_ms_) < std::stoll(config_.text("repl-ping-replica-period")) * 1000) return;
    pinged_ms_ = now_ms;
    std::string command;
    append_command(command, {"PING"});
    stream_.append(command);
    wake_idle();
}

void FollowerTable::ask_all() {
    const std::lock_guard guard(mutex_);
    if (followers_.empty()) return;
    std::string command;
    append_command(command, {"REPLCONF", "GETACK", "*"});
    stream_.append(command);
    wake_idle();
}

void FollowerTable::drop_slow(int64_t now_ms) {
    const OutputLimit& limit = config_.live.output_replica;
    const auto hard = static_cast<uint64_t>(limit.hard_bytes.load());
    const auto soft = static_cast<uint64_t>(limit.soft_bytes.load());
    for (const auto& follower : followers_) {
        const uint64_t behind = stream_.end() - follower->sent;
        if (soft == 0 || behind < soft)
            follower->above_soft_limit_since_ms = 0;
        else if (follower->above_soft_limit_since_ms == 0)
            follower->above_soft_limit_since_ms = now_ms;
        const bool for_too_long =
            follower->above_soft_limit_since_ms != 0 &&
            now_ms - follower->above_soft_limit_since_ms > limit.soft_seconds.load() * 1000;
        if (!for_too_long && (hard == 0 || behind < hard)) continue;
        if (clients_.kill(follower->client))
            log_warning(
                "Replica {} is too slow: {} bytes behind, more than client-output-buffer-limit allows",
                follower->address, behind);
    }
}

/// Any input counts as a sign of life: a replica that loads its snapshot sends empty lines.
void FollowerTable::drop_silent(int64_t now_ms) {
    const int64_t timeout_seconds = std::stoll(config_.text("repl-timeout"));
    for (const auto& follower : followers_) {
        const bool is_due = follower->state == FollowerLink::State::is_sent_file ||
                            (follower->state == FollowerLink::State::follows && follower->acknowledges);
        const int64_t alive_ms =
            std::max(follower->progress_ms.load(), follower->connection->last_used_ms.load());
        if (is_due && now_ms - alive_ms > timeout_seconds * 1000 && clients_.kill(follower->client))
            log_warning(
                "Replica {} is disconnected: it has been silent for more than repl-timeout ({} seconds)",
                follower->address, timeout_seconds);
    }
}

int64_t FollowerTable::count_synced_at(uint64_t offset) const {
    const std::lock_guard guard(mutex_);
    return std::ranges::count_if(followers_, [&](const auto& follower) {
        return follower->state == FollowerLink::State::follows && follower->synced != 0 &&
               follower->synced >= offset;
    });
}

int64_t FollowerTable::count_at(uint64_t offset) const {
    const std::lock_guard guard(mutex_);
    return std::ranges::count_if(followers_, [&](const auto& follower) {
        return follower->state == FollowerLink::State::follows && follower->acknowledged >= offset;
    });
}

/// The caller holds the mutex. Returns nothing if min-replicas-to-write or min-replicas-max-lag is 0.
std::optional<int64_t> FollowerTable::good_replicas() const {
    const int64_t max_lag_seconds = config_.live.min_replicas_max_lag_seconds.load();
    if (config_.live.min_replicas_to_write.load() == 0 || max_lag_seconds == 0) return std::nullopt;
    const int64_t now_ms = clock_.wall_ms();
    return std::ranges::count_if(followers_, [&](const auto& follower) {
        return follower->state == FollowerLink::State::follows && follower->acknowledges &&
               (now_ms - follower->acknowledged_ms) / 1000 <= max_lag_seconds;
    });
}

bool FollowerTable::lacks_replicas() const {
    const int64_t wanted = config_.live.min_replicas_to_write.load(std::memory_order_relaxed);
    if (wanted == 0 || own_primary_.epoch() != 0) return false;
    const std::lock_guard guard(mutex_);
    return good_replicas().value_or(wanted) < wanted;
}

Followers::Facts FollowerTable::facts() const {
    constexpr std::string_view kStates[] = {"", "wait_bgsave", "send_bulk", "online"};
    const int64_t now_ms = clock_.wall_ms();
    const std::lock_guard guard(mutex_);
    Facts facts;
    facts.good_replicas = good_replicas();
    facts.stream = id_;
    facts.offset = stream_.end();
    facts.unsent_keys = id_.empty() ? 0 : source_->unsent_keys();
    facts.has_backlog = !id_.empty();
    facts.first_offset = stream_.first() + 1;
    facts.backlog_bytes = stream_.bytes();
    facts.full_syncs = full_syncs_;
    facts.partial_syncs = partial_syncs_;
    facts.refused_partial_syncs = refused_partial_syncs_;
    for (const auto& follower : followers_)
        facts.followers.push_back(
            {follower->itself.address.empty() ? follower->address : follower->itself.address,
             follower->itself.port, kStates[static_cast<size_t>(follower->state)], follower->acknowledged,
             std::max<int64_t>(now_ms - follower->acknowledged_ms, 0) / 1000});
    return facts;
}

}  // namespace torc
