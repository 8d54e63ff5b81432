// Registers, locks and counters. The state is the value, followed by a mark if the key has an expiry.
#include "verify/model.h"

namespace torc::verify {
namespace {
namespace string_models_cc {

constexpr int64_t kExpires = 1;

Numbers get(const ClientRequest& /*request*/, Numbers& state) {
    return {state.empty() ? kNil : state[0]};
}

Numbers set(const ClientRequest& request, Numbers& state) {
    state = {request.value};
    return {kOk};
}

Numbers swap(const ClientRequest& request, Numbers& state) {
    Numbers old = get(request, state);
    state = {request.value};
    return old;
}

Numbers set_if_absent(const ClientRequest& request, Numbers& state) {
    return state.empty() ? set(request, state) : Numbers{kNil};
}

Numbers lease(const ClientRequest& request, Numbers& state) {
    if (!state.empty()) return {kNil};
    state = {request.value, kExpires};
    return {kOk};
}

/// The model knows no clocks: a lease may end at any moment, but it never comes back.
bool end_lease(Numbers& state) {
    if (state.size() < 2) return false;
    state.clear();
    return true;
}

Numbers compare_and_set(const ClientRequest& request, Numbers& state) {
    if (state.empty() || state[0] != request.expected[0]) return {0};
    state = {request.value};
    return {1};
}

Numbers compare_and_delete(const ClientRequest& request, Numbers& state) {
    if (state.empty() || state[0] != request.expected[0]) return {0};
    return delete_only_key(request, state);
}

Numbers increment(const ClientRequest& /*request*/, Numbers& state) {
    state.resize(1);
    ++state[0];
    return state;
}

constexpr std::string_view kCompareAndSet =
    "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('SET', KEYS[1], ARGV[2]) return 1";
constexpr std::string_view kRelease =
    "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('DEL', KEYS[1])";

constexpr RequestKind kRegisterKinds[] = {
    {"read-all", 8, "GET $key", get, false},
    {"set", 5, "SET $key $value", set},
    {"swap", 2, "SET $key $value GET", swap},
    {"compare-and-set", 3, "EVAL $script 1 $key $expected $value", compare_and_set, true, ReplyForm::plain,
     kCompareAndSet},
    {"delete", 2, "DEL $key", delete_only_key},
};

constexpr RequestKind kLockKinds[] = {
    {"read-all", 4, "GET $key", get, false},
    {"acquire", 6, "SET $key $value NX", set_if_absent},
    {"lease", 3, "SET $key $value NX PX 200", lease},
    {"release", 5, "EVAL $script 1 $key $expected", compare_and_delete, true, ReplyForm::plain, kRelease},
    {"delete", 1, "DEL $key", delete_only_key},
};

constexpr RequestKind kCounterKinds[] = {
    {"read-all", 1, "GET $key", get, false},
    {"increment", 3, "INCR $key", increment},
    {"delete", 0, "DEL $key", delete_only_key},
};

}  // namespace string_models_cc
}  // namespace

constexpr DataModel kRegisterModel{.name = "register", .kinds = string_models_cc::kRegisterKinds};
constexpr DataModel kLockModel{
    .name = "lock", .kinds = string_models_cc::kLockKinds, .expire = string_models_cc::end_lease};
constexpr DataModel kCounterModel{.name = "counter", .kinds = string_models_cc::kCounterKinds};

}  // namespace torc::verify
