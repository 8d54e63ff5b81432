// Lists used as queues. The state is the elements in order. A push replies with the length, which fixes the
// order of concurrent pushes at once and so keeps the search short.
#include <algorithm>

#include "verify/model.h"

namespace torc::verify {
namespace {
namespace queue_models_cc {

Numbers elements(const ClientRequest& /*request*/, Numbers& state) {
    return state;
}

Numbers length(const ClientRequest& /*request*/, Numbers& state) {
    return {std::ssize(state)};
}

Numbers push(const ClientRequest& request, Numbers& state) {
    state.push_back(request.value);
    return {std::ssize(state)};
}

Numbers fill(const ClientRequest& request, Numbers& state) {
    for (int64_t i = 0; i < kFillCount; ++i) state.push_back(request.value + i);
    return {std::ssize(state)};
}

/// BLPOP is modelled like LPOP: if it times out, the list must have been empty at some moment.
template <ptrdiff_t kCount>
Numbers pop(const ClientRequest& /*request*/, Numbers& state) {
    if (state.empty()) return {kNil};
    const auto end = state.begin() + std::min(kCount, std::ssize(state));
    Numbers popped(state.begin(), end);
    state.erase(state.begin(), end);
    return popped;
}

Numbers requeue(const ClientRequest& /*request*/, Numbers& state) {
    if (state.empty()) return {kNil};
    std::ranges::rotate(state, state.begin() + 1);
    return {state.back()};
}

constexpr RequestKind kShortKinds[] = {
    {"read-all", 2, "LRANGE $key 0 -1", elements, false},
    {"push", 9, "RPUSH $key $value", push},
    {"pop", 4, "LPOP $key", pop<1>},
    {"blocking-pop", 5, "BLPOP $key 0.05", pop<1>, true, ReplyForm::key_first},
    {"delete", 0, "DEL $key", delete_only_key},
};

constexpr RequestKind kLongKinds[] = {
    {"read-all", 1, "LRANGE $key 0 -1", elements, false},
    {"length", 3, "LLEN $key", length, false},
    {"fill", 1, "RPUSH $key $values", fill},
    {"push", 14, "RPUSH $key $value", push},
    {"pop", 8, "LPOP $key", pop<1>},
    {"pop-many", 3, "LPOP $key 40", pop<40>},
    {"blocking-pop", 4, "BLPOP $key 0.05", pop<1>, true, ReplyForm::key_first},
    {"requeue", 4, "LMOVE $key $key LEFT RIGHT", requeue},
    {"delete", 0, "DEL $key", delete_only_key},
};

}  // namespace queue_models_cc
}  // namespace

constexpr DataModel kQueueModel{.name = "queue", .kinds = queue_models_cc::kShortKinds};
constexpr DataModel kLongQueueModel{
    .name = "long-queue", .kinds = queue_models_cc::kLongKinds, .value_bytes = 60};

}  // namespace torc::verify
