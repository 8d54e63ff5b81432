#include "verify/verify_client.h"

#include <algorithm>
#include <utility>

#include "resp/command_text.h"
#include "verify/reply_meaning.h"
#include "verify/request_text.h"

namespace torc::verify {

std::string VerifyClient::next_bytes(unsigned node, int64_t now_us) {
    const bool is_follow_up = has_follow_up();
    KeyAssignment assignment = is_follow_up  ? KeyAssignment{keys_, {*std::exchange(follow_up_, {})}}
                               : only_reads_ ? rotation_.assign_read()
                                             : rotation_.assign(now_us);
    if (assignment.keys == nullptr) return "";
    keys_ = std::move(assignment.keys);
    source_.node = node;
    ++source_.batch;
    std::string bytes;
    if (!is_follow_up && std::exchange(may_be_watching_, false)) {
        append_command(bytes, {"UNWATCH"});
        awaits_unwatch_ = true;
    }
    for (const ClientRequest& request : assignment.requests) {
        const std::vector<CommandWords> commands = commands_of(keys_->history, request);
        for (const CommandWords& words : commands) append_command(bytes, words);
        in_flight_.push_back({keys_->history.invoke(request, source_, now_us), commands.size()});
    }
    return bytes;
}

std::vector<RecordedOperation> VerifyClient::receive(std::string_view bytes, int64_t now_us) {
    std::vector<RecordedOperation> completed;
    unparsed_ += bytes;
    while (is_waiting()) {
        ReplyTree reply;
        const size_t size = parse_reply(unparsed_, reply);
        if (size == 0) break;
        unparsed_.erase(0, size);
        if (std::exchange(awaits_unwatch_, false)) {
            may_be_watching_ = reply.kind == '-';
            continue;
        }
        replies_.push_back(std::move(reply));
        if (replies_.size() < in_flight_.front().replies) continue;
        const RequestKind& kind = *keys_->history.operations()[in_flight_.front().index].request.kind;
        completed.push_back(complete_next(interpret_replies(kind, replies_), now_us));
        learn_from(completed.back());
    }
    release_if_done(now_us);
    return completed;
}

std::vector<RecordedOperation> VerifyClient::disconnect(std::string_view why, int64_t now_us) {
    std::vector<RecordedOperation> completed;
    while (is_waiting()) completed.push_back(complete_next({.error = std::string(why)}, now_us));
    follow_up_.reset();
    unparsed_.clear();
    may_be_watching_ = awaits_unwatch_ = false;
    release_if_done(now_us);
    return completed;
}

RecordedOperation VerifyClient::complete_next(RequestResult result, int64_t now_us) {
    const size_t index = in_flight_.front().index;
    in_flight_.pop_front();
    replies_.clear();
    keys_->history.complete(index, std::move(result), now_us);
    return keys_->history.operations()[index];
}

void VerifyClient::learn_from(const RecordedOperation& operation) {
    const RequestKind& kind = *operation.request.kind;
    const Numbers& reply = operation.result.reply;
    if (reply.size() == 1 && reply[0] == kOk) keys_->last_value = operation.request.value;
    if (reply.size() == 1 && reply[0] > 0 && !kind.writes) keys_->last_value = reply[0];
    if (kind.form == ReplyForm::watched && operation.result.effect == Effect::applied)
        may_be_watching_ = false;
    if (kind.followed_by.empty()) return;
    may_be_watching_ = true;
    if (reply.size() != operation.request.expected.size()) return;
    follow_up_ = operation.request;
    follow_up_->kind = keys_->history.model().find(kind.followed_by);
    std::ranges::copy(reply, follow_up_->expected.begin());
}

void VerifyClient::release_if_done(int64_t now_us) {
    if (keys_ != nullptr && !is_waiting() && !has_follow_up())
        rotation_.release(std::exchange(keys_, nullptr), now_us);
}

}  // namespace torc::verify
