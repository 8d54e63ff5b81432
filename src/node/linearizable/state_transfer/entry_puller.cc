#include "node/linearizable/state_transfer/entry_puller.h"

#include <algorithm>
#include <utility>

#include "node/linearizable/state_transfer/copy_reader.h"
#include "node/linearizable/state_transfer/redo_applier.h"

namespace torc {

Result<void> check_room_for(const NodeCore& node, const RedoFile& file) {
    if (file.is_small() || node.log_growth(file.end()) != Log::Growth::refused) return {};
    return fail(ErrorKind::no_space, "the disk has no room for the leader's keys");
}

EntryPuller::EntryPuller(const TransferContext& context, TransferClient& client, const Source& source,
                         std::function<void()> on_progress)
    : context_(context),
      client_(client),
      source_(source),
      on_progress_(std::move(on_progress)),
      channel_(client.new_channel()) {}

void EntryPuller::begin(std::weak_ptr<void> owner, const LeaderState& leader, RedoFile& file) {
    owner_ = std::move(owner);
    last_ = leader.last;
    time_ms_ = leader.time_ms;
    file_ = &file;
}

void EntryPuller::pull() {
    if (file_ == nullptr || is_asking_ || is_writing_ || is_stopped_) return;
    is_asking_ = true;
    std::string question(1, static_cast<char>(TransferQuestion::entries));
    append_le(question, last_);
    append_varint(question, source_.answer_bytes);
    client_.ask({channel_, source_.group, source_.term, std::move(question)},
                [this](const LeaderState& leader, std::string answer) { take(leader, std::move(answer)); });
}

void EntryPuller::take(const LeaderState& leader, std::string answer) {
    is_asking_ = false;
    if (is_stopped_) return;
    if (answer.size() < sizeof last_)
        return give_up(
            {ErrorKind::refused, "the leader's backlog has dropped entries that weren't fetched yet"});
    const auto last = load_le<uint64_t>(answer.data());
    if (last <= last_) return on_progress_();
    is_writing_ = true;
    context_.groups.counters.transferred_bytes.fetch_add(answer.size(), std::memory_order_relaxed);
    context_.run_in_background(
        owner_,
        [&node = context_.worker.node, &file = *file_, last, time_ms = leader.time_ms,
         bytes = std::move(answer)]() -> Result<void> {
            if (auto room = check_room_for(node, file); !room) return room;
            const std::string_view changes = std::string_view(bytes).substr(sizeof last);
            return file.append(RedoRecord::Kind::entries, entries_record(last, time_ms, changes));
        },
        [this, last, time_ms = leader.time_ms](const Result<void>& written) {
            is_writing_ = false;
            if (!written) return give_up(written.error());
            last_ = last;
            time_ms_ = std::max(time_ms_, time_ms);
            on_progress_();
            pull();
        });
}

void EntryPuller::give_up(const Error& error) {
    is_stopped_ = true;
    error_ = error;
    on_progress_();
}

}  // namespace torc
