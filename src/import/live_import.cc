#include "import/live_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <thread>

#include "base/io/disk.h"
#include "base/text/ascii.h"
#include "base/time.h"
#include "import/redis_import.h"
#include "import/whole_source.h"
#include "rdb/mapped_file.h"

namespace torc {
namespace {

constexpr size_t kReadSize = 64 << 10;    // each read may be followed by an acknowledgement
constexpr int64_t kAckIntervalMs = 1000;  // as a replica of Redis does
constexpr std::chrono::milliseconds kReconnectPause{500};
/// Commands may be this many bytes ahead of the progress file. After a crash their keys are copied.
constexpr int64_t kNotedAhead = 1 << 20;
constexpr const char* kStoppedEarly = "stopped before all keys were copied";

int64_t now_ms() {
    return system_clock().monotonic_ns() / 1'000'000;
}

bool may_succeed_later(std::string_view refusal) {
    return is_transient_error(refusal) || refusal.starts_with("ERR the snapshot failed");
}

}  // namespace

ServerAccess LiveImport::with_retries(ServerAccess access, Owner& owner, const std::atomic<bool>& stop) {
    access.retry = {.timeout = ServerSocket::kNoTimeout,
                    .pause = std::chrono::milliseconds(200),
                    .follows_moved = false,  // another node has other offsets, and would reorder the stream
                    .reconnects = true,
                    .stop = &stop,
                    .warn = std::bind_front(&Owner::warn, &owner)};
    return access;
}

LiveImport::LiveImport(Options options, Owner& owner, const std::atomic<bool>& stop)
    : options_(std::move(options)),
      owner_(owner),
      stop_(stop),
      source_(with_retries(options_.from, owner, stop)),
      target_(with_retries(options_.to, owner, stop)),
      import_(source_, target_, *options_.clock, std::bind_front(&LiveImport::note_ahead_of, this)),
      buffer_(kReadSize) {
    import_.on_left_out(std::bind_front(&LiveImport::leave_out, this));
}

LiveImport::~LiveImport() {
    file_ = nullptr;
    if (posix_disk().exists(options_.snapshot)) (void)posix_disk().remove(options_.snapshot);
}

Result<LiveImport::Report> LiveImport::run() {
    if (auto connected = source_.connect(); !connected) return fail(connected.error());
    if (auto connected = target_.connect(); !connected) return fail(connected.error());
    if (auto read = read_notes(); !read) return fail(read.error());
    const Result<void> followed = follow_until_stopped();
    if (followed) noted_until_ = std::max(position_.offset, import_.ahead_until());
    const Result<void> noted = position_.is_known() ? write_notes("following") : Result<void>();
    if (!followed) return fail(followed.error());
    if (!noted) return fail(noted.error());
    return report();
}

/// Unless it fails, no command is in flight afterwards.
Result<void> LiveImport::follow_until_stopped() {
    while (!stop_.load()) {
        const Result<void> followed = follow();
        stream_.reset();
        if (import_.needs_snapshot()) position_ = {};
        stage_ = Stage::disconnected;
        owner_.show(report());
        // Only a lost connection is retried. After other errors the progress file says where to resume.
        if (followed || followed.error().kind != ErrorKind::io) return followed;
        const std::string_view step = protocol_ ? protocol_->unfinished_step() : "";
        owner_.warn(fmt::format("{}: {}{}{}; reconnecting", options_.from.name, followed.error().message,
                                step.empty() ? "" : "; ", step));
        std::this_thread::sleep_for(kReconnectPause);
    }
    return {};
}

LiveImport::Report LiveImport::report() const {
    return {stage_,      import_.report(), losses_,
            new_losses_, position_,        protocol_ ? protocol_->snapshot_size() : 0,
            file_bytes_, loaded_,          now_ms() - heard_ms_};
}

// ---- the progress file

/// The file must come from a run between the same two servers.
Result<void> LiveImport::read_notes() {
    if (!posix_disk().exists(options_.notes)) return {};
    const auto text = read_file(posix_disk(), options_.notes);
    if (!text) return fail(text.error());
    std::istringstream words(*text);
    std::string version, stage, from, to;
    words >> version >> stage >> from >> to;
    if (version != "1" || from != options_.noted_from || to != options_.noted_to)
        return fail(ErrorKind::exists,
                    fmt::format("{} records an import from {} to {}: resume that import, or remove the file",
                                options_.notes, from, to));
    if (stage != "following" || options_.is_target_empty) return {};
    int64_t unsure_until = 0;
    words >> position_.history >> position_.offset >> position_.db >> unsure_until;
    if (!words) return fail(ErrorKind::corrupt, options_.notes + " is damaged: remove it and start again");
    words >> losses_.unsupported >> losses_.refused;
    noted_until_ = unsure_until;
    import_.copy_keys_until(unsure_until);
    return {};
}

Result<void> LiveImport::write_notes(const std::string& stage) {
    std::string text = fmt::format("1 {} {} {}", stage, options_.noted_from, options_.noted_to);
    if (stage == "following")
        text += fmt::format(" {} {} {} {} {} {}", position_.history, position_.offset, position_.db,
                            noted_until_, losses_.unsupported, losses_.refused);
    const auto written = replace_file(posix_disk(), options_.notes, text + "\n");
    return written ? written : fail(ErrorKind::refused, written.error().message);  // io is a lost connection
}

/// Must be called before the target gets any data from this offset.
Result<void> LiveImport::note_ahead_of(int64_t offset) {
    if (offset <= noted_until_) return {};
    noted_until_ = offset + kNotedAhead;
    return write_notes("following");
}

// ---- the source's stream

Result<void> LiveImport::follow() {
    protocol_.reset();
    auto made = options_.from.connect(options_.from.name);
    if (!made) return fail(ErrorKind::io, made.error().message);
    made->set_timeout(options_.from.timeout);
    made->wait_while([this](ServerSocket::Time) { return !stop_.load(); });
    made = check_whole_primary(std::move(*made), options_.from.login());
    if (!made) return stop_.load() ? Result<void>() : fail(made.error());
    stream_.emplace(std::move(*made));
    protocol_.emplace(
        ReplicaProtocol::Introduction{options_.from.login(), options_.own_port, options_.own_host},
        position_);
    transaction_.clear();
    in_transaction_ = false;
    heard_ms_ = now_ms();
    while (!stop_.load())
        if (auto heard = receive(); !heard) return heard;
    return {};
}

Result<void> LiveImport::receive() {
    if (auto told = send_output(); !told) return told;
    const auto got = stream_->try_read(buffer_, ServerSocket::Time(kAckIntervalMs));
    if (!got) return fail(got.error());
    if (const int64_t timeout_ms = options_.from.timeout.count();
        *got == 0 && now_ms() - heard_ms_ > timeout_ms)
        return fail(ErrorKind::io, fmt::format("no data received for {} seconds", timeout_ms / 1000));
    protocol_->feed({buffer_.data(), *got});
    for (ReplicaProtocol::Step step = protocol_->next(); step != ReplicaProtocol::Step::wait;
         step = protocol_->next())
        if (auto taken = take_step(step); !taken) return taken;
    const Result<void> flushed = stage_ == Stage::follows ? flush() : Result<void>();
    if (*got != 0) heard_ms_ = now_ms();  // the time that the target took is no silence
    owner_.show(report());
    return flushed;
}

Result<void> LiveImport::send_output() {
    if (stage_ == Stage::follows && now_ms() - acknowledged_ms_ >= kAckIntervalMs) {
        acknowledged_ms_ = now_ms();
        protocol_->acknowledge();
    }
    return stream_->write(protocol_->take_output());
}

Result<void> LiveImport::take_step(ReplicaProtocol::Step step) {
    switch (step) {
        case ReplicaProtocol::Step::wait:
            return {};
        case ReplicaProtocol::Step::refused:
            return fail(may_succeed_later(protocol_->reason()) ? ErrorKind::io : ErrorKind::refused,
                        fmt::format("{}: {}", options_.from.name, protocol_->reason()));
        case ReplicaProtocol::Step::snapshot_begins:
            return begin_snapshot();
        case ReplicaProtocol::Step::snapshot_bytes: {
            const std::string_view bytes = protocol_->bytes();
            auto written = file_->write_at(file_bytes_, {&bytes, 1});
            file_bytes_ += bytes.size();
            return written;
        }
        case ReplicaProtocol::Step::snapshot_ends:
            return take_snapshot();
        case ReplicaProtocol::Step::continues:
            owner_.say(fmt::format("Replicating from {} at offset {}", options_.from.name,
                                   protocol_->position().offset));
            return begin_stream();
        case ReplicaProtocol::Step::command:
            return take_command();
        case ReplicaProtocol::Step::lacking_type:
            leave_out(LeftOutItem::unsupported_command(protocol_->words()[0], protocol_->words()[1]));
            return {};
        case ReplicaProtocol::Step::asks:
            if (auto flushed = flush(); !flushed) return flushed;
            protocol_->acknowledge();
            return send_output();
    }
    return {};
}

Result<void> LiveImport::begin_stream() {
    stage_ = Stage::follows;
    taken_ = protocol_->position();
    db_ = taken_.db;
    acknowledged_ms_ = 0;  // the source may wait for an acknowledgement
    return flush();
}

Result<void> LiveImport::take_command() {
    StreamImport::Command command;
    std::vector<std::string_view> words = protocol_->words();
    replace_libraries(words);
    command.words.assign(words.begin(), words.end());
    const auto is = [this](std::string_view name) { return word_is(protocol_->words()[0], name); };
    if (is("select") && command.words.size() == 2) {
        db_ = static_cast<unsigned>(std::atoi(command.words[1].c_str()));
        return {};
    }
    command.db = db_;
    if (is("multi") || is("exec"))
        in_transaction_ = is("multi");
    else
        transaction_.push_back(std::move(command));
    if (in_transaction_) return {};
    // All commands of a transaction take effect at its last offset.
    const int64_t end = protocol_->position().offset;
    if (auto noted = note_ahead_of(end); !noted) return noted;
    int64_t sent_until = taken_.offset;
    for (StreamImport::Command& each : std::exchange(transaction_, {})) {
        each.end = end;
        const auto is_sent = judge_flush(each, std::exchange(sent_until, end));
        if (!is_sent) return fail(is_sent.error());
        if (auto taken = *is_sent ? import_.take(std::move(each)) : Result<void>(); !taken) return taken;
    }
    taken_ = protocol_->position();
    return {};
}

/// Returns false if the command must be skipped. The target has no data beyond the offset `sent_until`.
Result<bool> LiveImport::judge_flush(StreamImport::Command& command, int64_t sent_until) {
    std::vector<std::string_view> words(command.words.begin(), command.words.end());
    const auto flush = flush_in(words, command.db);
    if (!flush) return true;
    if (auto flushed = import_.flush(); !flushed) return fail(flushed.error());
    const auto is_applied = owner_.applies_flush(*flush);
    if (!is_applied) {
        // The next run must not copy the keys of earlier commands again, since the source has lost them.
        position_ = taken_;
        noted_until_ = std::max(sent_until, import_.ahead_until());
        return fail(ErrorKind::refused, is_applied.error().message);
    }
    if (*is_applied) return true;
    if (!remove_flush(words)) return false;
    command.words = std::vector<std::string>(words.begin(), words.end());
    return true;
}

void LiveImport::leave_out(const LeftOutItem& item) {
    count_losses(1, item.is_unsupported);
    if (named_.add_bounded(item)) owner_.leave_out(LeftOut(item));
}

void LiveImport::count_losses(uint64_t count, bool are_unsupported) {
    (are_unsupported ? losses_.unsupported : losses_.refused) += count;
    new_losses_ += count;
}

/// Waits until the target has all commands that were received.
Result<void> LiveImport::flush() {
    if (auto flushed = import_.flush(); !flushed) return flushed;
    position_ = protocol_->position();
    return {};
}

// ---- a snapshot

Result<void> LiveImport::begin_snapshot() {
    stage_ = Stage::receives;
    owner_.say(options_.from.name + " is sending a full snapshot");
    if (posix_disk().exists(options_.snapshot)) (void)posix_disk().remove(options_.snapshot);
    auto made = posix_disk().create(options_.snapshot);
    if (!made) return fail(made.error());
    file_ = std::move(*made);
    file_bytes_ = 0;
    return {};
}

Result<void> LiveImport::take_snapshot() {
    file_ = nullptr;
    stage_ = Stage::loads;
    import_.restart();
    Result<void> done = verify_snapshot();
    if (done) done = make_room();
    if (done) done = load_snapshot();
    if (!done && done.error().kind == ErrorKind::io)
        done.error().kind = ErrorKind::refused;  // reconnecting to the source wouldn't help
    if (done) done = begin_stream();
    if (!done) return done;
    (void)posix_disk().remove(options_.snapshot);
    noted_until_ = position_.offset;
    return write_notes("following");
}

/// The source disconnects a silent replica.
void LiveImport::send_keepalive() {
    if (now_ms() - acknowledged_ms_ < kAckIntervalMs) return;
    acknowledged_ms_ = now_ms();
    protocol_->keep_alive();
    (void)send_output();  // the next read notices a lost connection
}

/// Checks that the snapshot is intact and that the target has its databases, before the target is flushed.
Result<void> LiveImport::verify_snapshot() {
    const auto file = MappedFile::open(options_.snapshot);
    if (!file) return fail(file.error());
    auto reader = RdbReader::open(file->bytes());
    if (!reader) return fail(reader.error());
    const auto pipe = target_.pipe(0);
    if (!pipe) return fail(pipe.error());
    while (!stop_.load()) {
        send_keepalive();
        const auto entry = reader->next();
        if (!entry) return fail(entry.error());
        if (auto chosen = (*pipe)->select(entry->db); !chosen) return chosen;
        if (entry->expire_at_ms != kNoExpiry) import_.note_expiry(entry->db, entry->key, entry->expire_at_ms);
        if (entry->kind != RdbReader::Entry::Kind::end) continue;
        protocol_->select(reader->stream_db());
        return {};
    }
    return fail(ErrorKind::refused, kStoppedEarly);
}

Result<void> LiveImport::make_room() {
    const auto drops = owner_.drops_data_for(protocol_->position().history);
    if (!drops) return fail(drops.error());
    position_ = {};
    named_ = {};
    losses_ = {};
    if (auto noted = write_notes("loading"); !noted || !*drops) return noted;
    const auto emptied = target_.call(0, {"FLUSHALL"});
    return emptied ? Result<void>() : fail(emptied.error());
}

Result<void> LiveImport::load_snapshot() {
    std::string inability;
    const auto pipe = target_.pipe(0);
    if (!pipe) return fail(pipe.error());
    (*pipe)->on_refusal([&](std::string_view text) {
        if (is_transient_error(text))
            inability = text;
        else
            leave_out(LeftOutItem::refused_change(text));
    });
    RedisImport import(**pipe, [this](double part) {
        loaded_ = part;
        owner_.show(report());
        send_keepalive();
    });
    import.stop_when([&] { return stop_.load() || !inability.empty(); });
    const auto loaded = import.run({options_.snapshot});
    target_.disconnect();  // drops the handler above, and buffers that may have grown large
    if (!loaded) return fail(loaded.error());
    if (!inability.empty()) return fail(ErrorKind::refused, "not all keys could be imported: " + inability);
    if (loaded->stopped) return fail(ErrorKind::refused, kStoppedEarly);
    count_losses(loaded->left_out.size(), loaded->left_out.is_all_unsupported());
    owner_.leave_out(loaded->left_out);
    owner_.say(fmt::format("{} keys copied. Replicating further changes until this command is stopped",
                           loaded->keys));
    return {};
}

}  // namespace torc
