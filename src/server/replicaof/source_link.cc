#include "server/replicaof/source_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/config/config.h"
#include "base/io/disk.h"
#include "base/io/log.h"
#include "base/text/ascii.h"
#include "base/time.h"
#include "commands/node_view.h"
#include "commands/persistence.h"
#include "import/client_form.h"
#include "import/dropped_slots.h"
#include "import/redis_import.h"
#include "import/whole_source.h"
#include "node/local/core/left_out_file.h"
#include "node/node.h"
#include "rdb/mapped_file.h"
#include "server/clients/own_connection.h"
#include "server/replicaof/left_out_record.h"

namespace torc {
namespace {

constexpr size_t kReadBytes = 256 << 10;
constexpr int64_t kAckIntervalMs = 1000;  // as a replica of Redis does
constexpr std::chrono::seconds kPrimaryWriteTimeout{10};
constexpr size_t kEntriesPerLook = 1024;

/// These errors mean that the node has lost a valid change.
constexpr std::string_view kLosses[] = {"MISCONF",
                                        "OOM",
                                        "INDOUBT",
                                        "LOADING",
                                        "ERR DB index is out of range",
                                        "ERR This node no longer replicates from that primary"};

}  // namespace

SourceLink::SourceLink(const Place& place, FollowBoard::Primary primary, SourcePosition& position)
    : place_(place),
      primary_(std::move(primary)),
      position_(position),
      protocol_(introduction(), position),
      buffer_(kReadBytes),
      snapshot_path_(place.node.config().text("dir") + "/source.rdb.tmp") {}

SourceLink::~SourceLink() {
    snapshot_ = nullptr;
    if (posix_disk().exists(snapshot_path_)) (void)posix_disk().remove(snapshot_path_);
}

ReplicaProtocol::Introduction SourceLink::introduction() const {
    const Config& config = place_.node.config();
    const int announced = std::atoi(config.text("replica-announce-port").c_str());
    const char* const port = place_.tls ? "tls-port" : "port";
    return {{config.text("masteruser"), config.text("masterauth")},
            announced != 0 ? announced : std::atoi(config.text(port).c_str()),
            config.text("replica-announce-ip")};
}

bool SourceLink::is_wanted() const {
    return !place_.stopping.load() && place_.node.following().primary().number == primary_.number;
}

int64_t SourceLink::now_ms() const {
    return system_clock().monotonic_ns() / 1'000'000;
}

Result<void> SourceLink::connect() {
    const auto timeout = std::chrono::seconds(std::atoi(place_.node.config().text("repl-timeout").c_str()));
    place_.node.following().report(primary_.number,
                                   [](FollowFacts& facts) { facts.stage = FollowFacts::Stage::connecting; });
    // The alarm may still ring for the change that led to this link, and would interrupt the lookup.
    place_.alarm.wait(std::chrono::milliseconds(0));
    if (!is_wanted()) return {};
    auto made = ServerSocket::connect(primary_.host, std::to_string(primary_.port),
                                      {place_.tls, timeout, &place_.alarm});
    if (!is_wanted()) return {};
    if (!made) return fail(made.error());
    place_.node.following().report(primary_.number,
                                   [](FollowFacts& facts) { facts.stage = FollowFacts::Stage::handshake; });
    made->set_timeout(timeout);
    made = check_whole_primary(std::move(*made), introduction().login);
    if (!is_wanted()) return {};
    if (!made) return fail(made.error());
    made->set_timeout(kPrimaryWriteTimeout);
    source_.emplace(std::move(*made));
    heard_ms_ = acknowledged_ms_ = now_ms();
    return {};
}

Error SourceLink::run() {
    Result<void> going = connect();
    while (going && is_wanted()) going = receive();
    place_.node.following().report(primary_.number,
                                   [](FollowFacts& facts) { facts.stage = FollowFacts::Stage::connect; });
    if (going) return {ErrorKind::refused, "replication was stopped or reconfigured"};
    const std::string_view step = source_ && !step_failed_ ? protocol_.unfinished_step() : "";
    if (step.empty()) return going.error();
    return {going.error().kind, fmt::format("{}; {}", going.error().message, step)};
}

/// Sends the pending output, reads once, and applies the input.
Result<void> SourceLink::receive() {
    if (auto sent = source_->write(protocol_.take_output()); !sent) return sent;
    const int64_t rest_ms =
        std::clamp<int64_t>(acknowledged_ms_ + kAckIntervalMs - now_ms(), 0, kAckIntervalMs);
    const auto got = source_->try_read(buffer_, std::chrono::milliseconds(rest_ms));
    if (!got) return fail(got.error());
    if (*got == 0) {
        place_.alarm.wait(std::chrono::milliseconds(0));
        const int64_t timeout_s = std::atoll(place_.node.config().text("repl-timeout").c_str());
        if (now_ms() - heard_ms_ > timeout_s * 1000)
            return fail(ErrorKind::io, fmt::format("no data received for {} seconds", timeout_s));
    } else {
        heard_ms_ = now_ms();
        protocol_.feed({buffer_.data(), *got});
        if (auto taken = take_steps(); !taken) {
            step_failed_ = true;
            return taken;
        }
    }
    if (was_up_ && now_ms() - acknowledged_ms_ >= kAckIntervalMs) {
        acknowledged_ms_ = now_ms();
        acknowledge();
    }
    return {};
}

/// All received commands must be applied. As in Redis, only a node with `appendonly yes` reports its synced
/// offset.
void SourceLink::acknowledge() {
    if (!place_.node.config().live.appendonly.load()) return protocol_.acknowledge();
    const Persistence& log = place_.node.view().persistence();
    synced_.note_applied(protocol_.position().offset, log.last_lsn());
    protocol_.acknowledge(synced_.at(log.synced_lsn()));
}

Result<void> SourceLink::take_steps() {
    for (ReplicaProtocol::Step step = protocol_.next(); step != ReplicaProtocol::Step::wait;
         step = protocol_.next())
        if (auto taken = take_step(step); !taken) return taken;
    return was_up_ ? flush() : Result<void>();
}

Result<void> SourceLink::take_step(ReplicaProtocol::Step step) {
    switch (step) {
        case ReplicaProtocol::Step::wait:
            return {};
        case ReplicaProtocol::Step::refused:
            return fail(ErrorKind::refused, protocol_.reason());
        case ReplicaProtocol::Step::snapshot_begins:
            return begin_snapshot();
        case ReplicaProtocol::Step::snapshot_bytes:
            return keep_snapshot_bytes(protocol_.bytes());
        case ReplicaProtocol::Step::snapshot_ends:
            return replace_data();
        case ReplicaProtocol::Step::continues:
            log_notice("Replicating from {}:{} at offset {}: partial resynchronization, nothing was missed",
                       primary_.host, primary_.port, protocol_.position().offset);
            if (auto opened = connect_inside(); !opened) return opened;
            return begin_stream();
        case ReplicaProtocol::Step::command:
            return apply(protocol_.words());
        case ReplicaProtocol::Step::lacking_type:
            leave_out(LeftOutItem::unsupported_command(protocol_.words()[0], protocol_.words()[1]));
            return {};
        case ReplicaProtocol::Step::asks:
            if (auto flushed = flush(); !flushed) return flushed;
            acknowledge();
            return source_->write(protocol_.take_output());
    }
    return {};
}

/// Starts applying the stream. The node's data must be at its position.
Result<void> SourceLink::begin_stream() {
    const std::string db = std::to_string(protocol_.position().db);
    if (auto sent = pipe_->send({"SELECT", db}); !sent) return sent;
    was_up_ = true;
    if (auto flushed = flush(); !flushed) return flushed;
    acknowledge();  // the source may wait for it before it goes on
    place_.trouble.over(fmt::format("Replication from {}:{} is working", primary_.host, primary_.port));
    return {};
}

/// Waits until the node has applied all received commands.
Result<void> SourceLink::flush() {
    if (auto done = pipe_->flush(); !done) return done;
    if (!lost_.empty())
        return fail(ErrorKind::refused, fmt::format("its replication stream can't be applied: {}", lost_));
    position_ = protocol_.position();
    const int64_t wall_ms = place_.node.clock().wall_ms();
    place_.node.following().report(primary_.number, [&](FollowFacts& facts) {
        facts.stage = FollowFacts::Stage::connected;
        facts.history = position_.history;
        facts.offset = position_.offset;
        facts.heard_ms = wall_ms;
    });
    return {};
}

// ---- the connection to this node

Result<void> SourceLink::connect_inside() {
    auto made =
        torc::connect_inside(place_.loop, fmt::format("{}:{}", primary_.host, primary_.port), primary_.epoch);
    if (!made) return fail(made.error());
    const std::lock_guard guard(inside_mutex_);
    pipe_ = std::make_unique<CommandPipe>(std::move(*made));
    pipe_->on_refusal([this](std::string_view text) { on_refusal(text); });
    return {};
}

void SourceLink::break_off() {
    const std::lock_guard guard(inside_mutex_);
    if (pipe_ != nullptr) pipe_->socket().shut_down();
}

Result<void> SourceLink::apply(const std::vector<std::string_view>& words) {
    position_.history.clear();
    if (drops_slots(words))
        return fail(ErrorKind::refused, "it has dropped slots, so all keys are copied again");
    // A value that is left out still replaces the one that its key had.
    if (const std::string type = lacking_type_made_by(words); !type.empty()) {
        leave_out(LeftOutItem::unsupported_key(words[1], type));
        return pipe_->send({"DEL", words[1]});
    }
    if (renames_or_copies(words) &&
        (place_.node.left_out().keys() != 0 || place_.node.following().facts().refused != 0))
        if (auto sent = pipe_->send({"DEL", words[2]}); !sent) return sent;
    if (word_is(words[0], "multi") || word_is(words[0], "exec")) in_transaction_ = word_is(words[0], "multi");
    if (changes_index(words[0]) && words.size() > 1)
        index_changes_.emplace_back(words.begin(), words.end());
    else if (auto sent = pipe_->send(words); !sent)
        return sent;
    return in_transaction_ || index_changes_.empty() ? Result<void>() : change_indexes();
}

/// Each runs by itself, after its transaction, so that a refusal can name the index.
Result<void> SourceLink::change_indexes() {
    for (const std::vector<std::string>& words : std::exchange(index_changes_, {})) {
        const auto reply = pipe_->ask(CommandPipe::Words(words.begin(), words.end()));
        if (!reply) return fail(reply.error());
        if (reply->starts_with('-') && !note_loss(error_text_of(*reply)))
            leave_out(LeftOutItem::refused_index(words[0], words[1], error_text_of(*reply)));
    }
    return {};
}

/// Returns false unless the error is one of kLosses.
bool SourceLink::note_loss(std::string_view error) {
    if (std::ranges::none_of(kLosses, [error](std::string_view loss) { return error.starts_with(loss); }))
        return false;
    if (lost_.empty()) lost_ = error;
    return true;
}

void SourceLink::on_refusal(std::string_view text) {
    if (!note_loss(text) && !leave_out(LeftOutItem::refused_change(text)))
        place_.refusals.say(
            fmt::format("A change from {}:{} is left out: {}", primary_.host, primary_.port, text));
}

/// Returns false if the item is only counted, because it is known or too many have been named.
bool SourceLink::leave_out(const LeftOutItem& item) {
    place_.node.following().report(primary_.number, [](FollowFacts& facts) { ++facts.refused; });
    if (!named_.add_bounded(item)) return false;
    (void)record_left_out(place_.node, LeftOut(item));
    return true;
}

// ---- a full synchronisation

Result<void> SourceLink::begin_snapshot() {
    log_notice(
        "Full synchronization with {}:{}: this node's data is replaced once the whole snapshot has arrived",
        primary_.host, primary_.port);
    auto made = create_anew(posix_disk(), snapshot_path_);
    if (!made) return fail(made.error());
    snapshot_ = std::move(*made);
    snapshot_bytes_ = 0;
    place_.node.following().report(primary_.number, [this](FollowFacts& facts) {
        facts.stage = FollowFacts::Stage::sync;
        facts.snapshot_bytes = static_cast<int64_t>(protocol_.snapshot_size());
    });
    return {};
}

Result<void> SourceLink::keep_snapshot_bytes(std::string_view bytes) {
    if (auto written = snapshot_->write_at(snapshot_bytes_, {&bytes, 1}); !written) return written;
    snapshot_bytes_ += bytes.size();
    const int64_t wall_ms = place_.node.clock().wall_ms();
    place_.node.following().report(primary_.number, [&](FollowFacts& facts) {
        facts.snapshot_read_bytes = static_cast<int64_t>(snapshot_bytes_);
        facts.heard_ms = wall_ms;
    });
    return {};
}

/// The primary disconnects a replica that stays silent while it loads a snapshot. If the link is no longer
/// wanted, this makes the next command to the node fail.
void SourceLink::send_keepalive() {
    if (!is_wanted()) return break_off();
    if (now_ms() - acknowledged_ms_ < kAckIntervalMs) return;
    acknowledged_ms_ = now_ms();
    protocol_.keep_alive();
    (void)source_->write(protocol_.take_output());  // the next read notices a lost connection
}

Result<void> SourceLink::verify_snapshot() {
    const auto file = MappedFile::open(snapshot_path_);
    if (!file) return fail(file.error());
    auto reader = RdbReader::open(file->bytes());
    if (!reader) return fail(reader.error());
    const auto databases = static_cast<unsigned>(place_.node.config().live.databases.load());
    for (size_t count = 0;; ++count) {
        if (count % kEntriesPerLook == 0) send_keepalive();
        const auto entry = reader->next();
        if (!entry) return fail(entry.error());
        if (entry->db >= databases)
            return fail(ErrorKind::refused,
                        fmt::format("it has keys in database {}; raise `databases`, which is {} here",
                                    entry->db, databases));
        if (entry->kind == RdbReader::Entry::Kind::end) break;
    }
    stream_db_ = reader->stream_db();
    return {};
}

Result<void> SourceLink::read_snapshot() {
    if (auto cleared = place_.node.left_out().clear(); !cleared) return cleared;
    if (auto sent = pipe_->send({"FLUSHALL"}); !sent) return sent;
    if (auto sent = pipe_->send({"FUNCTION", "FLUSH"}); !sent) return sent;
    const auto report = RedisImport(*pipe_, [this](double) { send_keepalive(); }).run({snapshot_path_});
    if (!report) return fail(report.error());
    if (!lost_.empty()) return fail(ErrorKind::refused, lost_);
    log_notice("Loaded {} keys, {} libraries and {} search indexes from {}:{}", report->keys,
               report->functions, report->indexes, primary_.host, primary_.port);
    (void)record_left_out(place_.node, report->left_out);
    place_.node.following().report(primary_.number,
                                   [&](FollowFacts& facts) { facts.refused += report->left_out.size(); });
    return {};
}

Result<void> SourceLink::replace_data() {
    had_snapshot_ = true;
    snapshot_ = nullptr;
    if (auto whole = verify_snapshot(); !whole)
        return fail(whole.error().kind, "its snapshot can't be used: " + whole.error().message);
    if (!is_wanted()) return {};
    if (auto opened = connect_inside(); !opened) return opened;
    position_ = {};
    if (auto begun = place_.node.begin_replacing(); !begun) return begun;
    // After a failure, Follower drops the partial data.
    if (const auto read = read_snapshot(); !read)
        return fail(read.error().kind, "its data can't be loaded: " + read.error().message);
    protocol_.select(stream_db_);
    if (auto ended = place_.node.end_replacing(); !ended) return ended;
    (void)posix_disk().remove(snapshot_path_);
    return begin_stream();
}

}  // namespace torc
