// A hash that is large enough for pages. The state has a value or kNil for each field. Clients use the first
// few fields, so that they meet; the others must stay as they were filled.
#include <algorithm>
#include <numeric>
#include <utility>

#include "verify/model.h"

namespace torc::verify {
namespace {
namespace hash_model_cc {

int64_t field_count(const Numbers& state) {
    return std::ssize(state) - std::ranges::count(state, kNil);
}

/// Returns the field's old value.
int64_t put(Numbers& state, unsigned field, int64_t value) {
    state.resize(kFillCount, kNil);
    const int64_t old = std::exchange(state[field], value);
    if (value == kNil && field_count(state) == 0) state.clear();
    return old;
}

Numbers values(const ClientRequest& /*request*/, Numbers& state) {
    Numbers present = state;
    std::erase(present, kNil);
    std::ranges::sort(present);
    return present;
}

Numbers length(const ClientRequest& /*request*/, Numbers& state) {
    return {field_count(state)};
}

Numbers get(const ClientRequest& request, Numbers& state) {
    return {state.empty() ? kNil : state[request.first]};
}

Numbers set(const ClientRequest& request, Numbers& state) {
    return {put(state, request.first, request.value) == kNil ? 1 : 0};
}

Numbers set_if_absent(const ClientRequest& request, Numbers& state) {
    return get(request, state)[0] == kNil ? set(request, state) : Numbers{0};
}

Numbers remove(const ClientRequest& request, Numbers& state) {
    return {put(state, request.first, kNil) == kNil ? 0 : 1};
}

Numbers fill(const ClientRequest& request, Numbers& state) {
    const int64_t added = kFillCount - field_count(state);
    state.resize(kFillCount);
    std::iota(state.begin(), state.end(), request.value);
    return {added};
}

constexpr RequestKind kKinds[] = {
    {"read-all", 1, "HVALS $key", values, false, ReplyForm::unordered},
    {"length", 2, "HLEN $key", length, false},
    {"get", 8, "HGET $key $field", get, false},
    {"fill", 0, "HSET $key $pairs", fill},
    {"set", 7, "HSET $key $field $value", set},
    {"set-if-absent", 4, "HSETNX $key $field $value", set_if_absent},
    {"remove", 5, "HDEL $key $field", remove},
    {"delete", 0, "DEL $key", delete_only_key},
};

}  // namespace hash_model_cc
}  // namespace

/// The values are longer than the default hash-max-listpack-value.
constexpr DataModel kHashModel{
    .name = "hash", .kinds = hash_model_cc::kKinds, .places = 5, .value_bytes = 70};

}  // namespace torc::verify
