#include "import/replica_protocol.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include <array>
#include "base/hashing/crc64.h"
#include "base/text/ascii.h"
#include "import/client_form.h"
#include "resp/command_text.h"
#include "resp/optional_command.h"
#include "resp/wrapped_command.h"

namespace torc {
namespace {

constexpr size_t kMaxLineBytes = 64 << 10;
constexpr size_t kHistoryBytes = 40;
constexpr size_t kMarkBytes = 40;
constexpr std::string_view kMarkedSnapshot = "$EOF:";

template <class Number>
bool read_number(std::string_view digits, Number& number) {
    const char* const end = digits.data() + digits.size();
    const auto read = std::from_chars(digits.data(), end, number);
    return !digits.empty() && read.ec == std::errc() && read.ptr == end;
}

/// Replaces a PING that wraps a command by that command. Returns false if it is malformed.
bool unwrap_command(std::vector<std::string_view>& words, const ParseLimits& limits) {
    if (words.size() != 2 || !word_is(words[0], "ping") || !words[1].starts_with(kWrappedCommandPrefix))
        return true;
    const std::string_view text = words[1].substr(kWrappedCommandPrefix.size());
    if (!text.starts_with('*')) return false;
    words.clear();
    // The parser changes nothing in place but the quotes of inline commands.
    const ParseResult result =
        RequestParser().parse({const_cast<char*>(text.data()), text.size()}, limits, words);
    return result.status == ParseStatus::command && result.consumed == text.size();
}

/// "+FULLRESYNC 40-characters offset"
bool read_position(std::string_view words, SourcePosition& position) {
    if (words.size() < kHistoryBytes + 2 || words[kHistoryBytes] != ' ') return false;
    position = {std::string(words.substr(0, kHistoryBytes)), 0, 0};
    return read_number(words.substr(kHistoryBytes + 1), position.offset) && position.offset >= 0;
}

}  // namespace

ReplicaProtocol::ReplicaProtocol(Introduction introduction, SourcePosition from)
    : introduction_(std::move(introduction)), position_(std::move(from)) {
    send({"PING"});
}

std::string ReplicaProtocol::take_output() {
    return std::exchange(output_, {});
}

void ReplicaProtocol::send(const std::vector<std::string_view>& words) {
    append_command(output_, words);
}

void ReplicaProtocol::acknowledge(std::optional<int64_t> synced_offset) {
    const std::string applied = std::to_string(position_.offset);
    if (!synced_offset) return send({"REPLCONF", "ACK", applied});
    send({"REPLCONF", "ACK", applied, "FACK", std::to_string(*synced_offset)});
}

std::string_view ReplicaProtocol::unfinished_step() const {
    switch (stage_) {
        case Stage::stream:
        case Stage::over:
            return {};
        case Stage::snapshot_head:
        case Stage::sized:
        case Stage::marked:
            return "the full synchronization failed before the source had sent its whole snapshot; the "
                   "source's log says why";
        default:
            return "the handshake didn't finish";
    }
}

void ReplicaProtocol::introduce() {
    send({"REPLCONF", "listening-port", std::to_string(introduction_.port)});
    send({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", kWrappedCommandsCapability});
    send({"REPLCONF", "version", kAnnouncedValkeyVersion});  // Redis refuses it, which does no harm
    answers_due_ = 3;
    if (!introduction_.host.empty()) {
        send({"REPLCONF", "ip-address", introduction_.host});
        ++answers_due_;
    }
    stage_ = Stage::introduction;
}

/// A primary refuses PSYNC while it has unsent replies, so all of them must have arrived.
void ReplicaProtocol::ask_for_stream() {
    if (position_.is_known())
        send({"PSYNC", position_.history, std::to_string(position_.offset + 1)});
    else
        send({"PSYNC", "?", "-1"});
    stage_ = Stage::answer;
}

void ReplicaProtocol::feed(std::string_view bytes) {
    input_.erase(0, at_ + std::exchange(shown_, 0));
    at_ = 0;
    input_ += bytes;
}

ReplicaProtocol::Step ReplicaProtocol::next() {
    at_ += std::exchange(shown_, 0);
    switch (stage_) {
        case Stage::sized:
            return read_sized();
        case Stage::marked:
            return read_marked();
        case Stage::stream:
            return read_command();
        case Stage::over:
            return Step::refused;
        default:
            return read_lines();
    }
}

ReplicaProtocol::Step ReplicaProtocol::refuse(std::string reason) {
    stage_ = Stage::over;
    reason_ = std::move(reason);
    return Step::refused;
}

bool ReplicaProtocol::take_line(std::string_view& line) {
    const size_t end = rest().find('\n');
    if (end == std::string_view::npos) return false;
    line = rest().substr(0, end);
    if (line.ends_with('\r')) line.remove_suffix(1);
    at_ += end + 1;
    return true;
}

ReplicaProtocol::Step ReplicaProtocol::read_lines() {
    std::string_view line;
    while (take_line(line)) {
        if (line.empty()) continue;  // a busy primary sends empty lines as keepalives
        if (const Step step = on_line(line); step != Step::wait) return step;
    }
    return rest().size() < kMaxLineBytes ? Step::wait : refuse("it doesn't speak Redis' protocol");
}

ReplicaProtocol::Step ReplicaProtocol::on_line(std::string_view line) {
    const bool is_error = line[0] == '-';
    switch (stage_) {
        case Stage::greeting:
            // These errors only mean that AUTH must come first.
            if (is_error && !line.starts_with("-NOAUTH") && !line.starts_with("-NOPERM") &&
                !line.starts_with("-ERR operation not permitted"))
                return refuse(std::string(line.substr(1)));
            if (introduction_.login.password.empty()) {
                introduce();
                return Step::wait;
            }
            send(introduction_.login.command());
            stage_ = Stage::login;
            return Step::wait;
        case Stage::login:
            if (is_error) return refuse(fmt::format("it refuses masterauth: {}", line.substr(1)));
            introduce();
            return Step::wait;
        case Stage::introduction:
            // An old primary refuses some options, and works without them.
            if (--answers_due_ == 0) ask_for_stream();
            return Step::wait;
        case Stage::answer:
            return on_answer(line);
        default:
            return on_snapshot_head(line);
    }
}

ReplicaProtocol::Step ReplicaProtocol::on_answer(std::string_view line) {
    constexpr std::string_view kFullResync = "+FULLRESYNC ", kContinue = "+CONTINUE";
    if (line.starts_with(kFullResync)) {
        if (!read_position(line.substr(kFullResync.size()), position_))
            return refuse(fmt::format("its answer to PSYNC is malformed: {}", line));
        stage_ = Stage::snapshot_head;
        return Step::wait;
    }
    if (!line.starts_with(kContinue)) return refuse(std::string(line.substr(line[0] == '-' ? 1 : 0)));
    // After a failover the same history goes on under another name.
    if (line.size() == kContinue.size() + 1 + kHistoryBytes)
        position_.history = line.substr(kContinue.size() + 1);
    read_offset_ = position_.offset;
    stream_db_ = position_.db;
    stage_ = Stage::stream;
    return Step::continues;
}

ReplicaProtocol::Step ReplicaProtocol::on_snapshot_head(std::string_view line) {
    snapshot_head_.clear();
    if (line.starts_with(kMarkedSnapshot) && line.size() == kMarkedSnapshot.size() + kMarkBytes) {
        mark_ = line.substr(kMarkedSnapshot.size());
        snapshot_size_ = 0;
        stage_ = Stage::marked;
        return Step::snapshot_begins;
    }
    if (line[0] != '$' || !read_number(line.substr(1), snapshot_size_))
        return refuse(line[0] == '-' ? std::string(line.substr(1))
                                     : fmt::format("expected a snapshot, but received: {}", line));
    snapshot_left_ = snapshot_size_;
    stage_ = Stage::sized;
    return Step::snapshot_begins;
}

ReplicaProtocol::Step ReplicaProtocol::read_sized() {
    if (snapshot_left_ == 0) {
        read_offset_ = position_.offset;
        stage_ = Stage::stream;
        return Step::snapshot_ends;
    }
    shown_ = static_cast<size_t>(std::min<uint64_t>(snapshot_left_, rest().size()));
    if (shown_ == 0) return Step::wait;
    snapshot_left_ -= shown_;
    return show_snapshot_bytes();
}

ReplicaProtocol::Step ReplicaProtocol::show_snapshot_bytes() {
    bytes_ = rest().substr(0, shown_);
    if (snapshot_head_.size() < kSnapshotHeadBytes) {
        snapshot_head_ += bytes_.substr(0, kSnapshotHeadBytes);
        source_version_ = major_version_of(snapshot_head_);
    }
    return Step::snapshot_bytes;
}

ReplicaProtocol::Step ReplicaProtocol::read_marked() {
    const size_t end = rest().find(mark_);
    if (end == 0) {
        at_ += mark_.size();
        read_offset_ = position_.offset;
        stage_ = Stage::stream;
        return Step::snapshot_ends;
    }
    // The mark's beginning may be there already.
    shown_ = end != std::string_view::npos ? end : rest().size() - std::min(rest().size(), mark_.size() - 1);
    if (shown_ == 0) return Step::wait;
    return show_snapshot_bytes();
}

ReplicaProtocol::Step ReplicaProtocol::read_command() {
    // The source has limits of its own.
    constexpr ParseLimits kNoLimits{std::numeric_limits<int64_t>::max() / 2, true};
    while (at_ < input_.size()) {
        words_.clear();
        const ParseResult result =
            parser_.parse({input_.data() + at_, input_.size() - at_}, kNoLimits, words_);
        read_offset_ += static_cast<int64_t>(result.consumed);
        if (result.status != ParseStatus::command) at_ += result.consumed;
        if (result.status == ParseStatus::error) return refuse("its stream is malformed: " + parser_.error());
        if (result.status == ParseStatus::incomplete) return Step::wait;
        if (!unwrap_command(words_, kNoLimits)) return refuse("its stream has a malformed command in a PING");
        unwrap_optional_command(words_);
        const bool asks = words_.size() > 1 && word_is(words_[0], "replconf") && word_is(words_[1], "getack");
        const LoggedCommand form = to_client_form(words_, source_version_);
        const bool is_shown = note_command() && form != LoggedCommand::has_no_effect;
        if (!in_transaction_) {
            position_.offset = read_offset_;
            position_.db = stream_db_;
        }
        shown_ = result.consumed;
        if (asks) return Step::asks;
        if (is_shown) return form == LoggedCommand::lacking_type ? Step::lacking_type : Step::command;
        at_ += std::exchange(shown_, 0);
    }
    return Step::wait;
}

bool ReplicaProtocol::note_command() {
    const std::string_view name = words_[0];
    if (word_is(name, "ping") || word_is(name, "replconf") || is_not_for_torc(words_)) return false;
    if (word_is(name, "multi")) in_transaction_ = true;
    if (word_is(name, "exec")) in_transaction_ = false;
    if (word_is(name, "select") && words_.size() == 2) (void)read_number(words_[1], stream_db_);
    return true;
}

std::string position_text(const SourcePosition& position) {
    const std::string said = fmt::format("1 {} {} {}", position.history, position.offset, position.db);
    return fmt::format("{} {:016x}\n", said, crc64(said));
}

std::optional<SourcePosition> parse_position(std::string_view text) {
    const size_t last = text.rfind(' ');
    if (last == std::string_view::npos ||
        text != fmt::format("{} {:016x}\n", text.substr(0, last), crc64(text.substr(0, last))))
        return std::nullopt;
    std::array<std::string_view, 4> words;
    std::string_view rest = text.substr(0, last);
    for (std::string_view& word : words) {
        word = rest.substr(0, rest.find(' '));
        rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    }
    SourcePosition position{std::string(words[1]), 0, 0};
    if (words[0] != "1" || !read_number(words[2], position.offset) || !read_number(words[3], position.db))
        return std::nullopt;
    return position;
}

}  // namespace torc
