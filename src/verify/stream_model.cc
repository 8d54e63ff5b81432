// A stream with one consumer group. Scripts hide the ids, which depend on the server's clock. The state is
// the number of delivered entries, the number of acknowledged ones, and then the entries' values.
#include "verify/model.h"

namespace torc::verify {
namespace {
namespace stream_model_cc {

constexpr size_t kDelivered = 0, kAcknowledged = 1, kFirstEntry = 2;

/// Replies with the number of pending entries, and then all values.
Numbers read_all(const ClientRequest& /*request*/, Numbers& state) {
    if (state.empty()) return {};
    Numbers reply(state.begin() + kFirstEntry - 1, state.end());
    reply[0] = state[kDelivered] - state[kAcknowledged];
    return reply;
}

Numbers add(const ClientRequest& request, Numbers& state) {
    if (state.empty()) state.resize(kFirstEntry);
    state.push_back(request.value);
    return {static_cast<int64_t>(state.size() - kFirstEntry)};
}

Numbers deliver(const ClientRequest& /*request*/, Numbers& state) {
    if (state.empty()) return {kNil};
    const size_t next = kFirstEntry + static_cast<size_t>(state[kDelivered]);
    if (next == state.size()) return {kNil};
    ++state[kDelivered];
    return {state[next]};
}

Numbers acknowledge(const ClientRequest& /*request*/, Numbers& state) {
    if (state.empty() || state[kAcknowledged] == state[kDelivered]) return {kNil};
    return {state[kFirstEntry + static_cast<size_t>(state[kAcknowledged]++)]};
}

constexpr std::string_view kReadAll =
    "if redis.call('EXISTS', KEYS[1]) == 0 then return {} end "
    "local reply = {redis.call('XPENDING', KEYS[1], 'g')[1]} "
    "for i, entry in ipairs(redis.call('XRANGE', KEYS[1], '-', '+')) do reply[i + 1] = entry[2][2] end "
    "return reply";
constexpr std::string_view kAdd =
    "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0, 'MKSTREAM') "
    "end "
    "redis.call('XADD', KEYS[1], '*', 'v', ARGV[1]) return redis.call('XLEN', KEYS[1])";
constexpr std::string_view kDeliver =
    "if redis.call('EXISTS', KEYS[1]) == 0 then return false end "
    "local got = redis.call('XREADGROUP', 'GROUP', 'g', ARGV[1] % 3, 'COUNT', 1, 'STREAMS', KEYS[1], '>') "
    "return got and got[1][2][1][2][2]";
constexpr std::string_view kAcknowledge =
    "if redis.call('EXISTS', KEYS[1]) == 0 then return false end "
    "local id = redis.call('XPENDING', KEYS[1], 'g')[2] if not id then return false end "
    "redis.call('XACK', KEYS[1], 'g', id) return redis.call('XRANGE', KEYS[1], id, id)[1][2][2]";

constexpr RequestKind kKinds[] = {
    {"read-all", 1, "EVAL $script 1 $key", read_all, false, ReplyForm::plain, kReadAll},
    {"add", 6, "EVAL $script 1 $key $value", add, true, ReplyForm::plain, kAdd},
    {"deliver", 5, "EVAL $script 1 $key $value", deliver, true, ReplyForm::plain, kDeliver},
    {"acknowledge", 3, "EVAL $script 1 $key", acknowledge, true, ReplyForm::plain, kAcknowledge},
    {"delete", 0, "DEL $key", delete_only_key},
};

}  // namespace stream_model_cc
}  // namespace

constexpr DataModel kStreamModel{.name = "stream", .kinds = stream_model_cc::kKinds};

}  // namespace torc::verify
