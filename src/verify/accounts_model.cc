// Accounts in several keys, with transfers by transaction and by script. The state has a balance or kNil for
// each account.
#include <algorithm>

#include "verify/model.h"

namespace torc::verify {
namespace {
namespace accounts_model_cc {

constexpr unsigned kAccounts = 4;

int64_t balance(const Numbers& state, unsigned account) {
    return state.empty() ? kNil : state[account];
}

int64_t add(Numbers& state, unsigned account, int64_t amount) {
    state.resize(kAccounts, kNil);
    return state[account] = (state[account] == kNil ? 0 : state[account]) + amount;
}

Numbers read_all(const ClientRequest& /*request*/, Numbers& state) {
    return state.empty() ? Numbers(kAccounts, kNil) : state;
}

Numbers read_one(const ClientRequest& request, Numbers& state) {
    return {balance(state, request.first)};
}

Numbers read_two(const ClientRequest& request, Numbers& state) {
    return {balance(state, request.first), balance(state, request.second)};
}

Numbers deposit(const ClientRequest& request, Numbers& state) {
    return {add(state, request.first, request.value)};
}

Numbers set_two(const ClientRequest& request, Numbers& state) {
    state.resize(kAccounts, kNil);
    state[request.first] = state[request.second] = request.value;
    return {kOk};
}

Numbers transfer(const ClientRequest& request, Numbers& state) {
    const int64_t left = add(state, request.first, -request.value);
    return {left, add(state, request.second, request.value)};
}

Numbers transfer_if_not_overdrawn(const ClientRequest& request, Numbers& state) {
    const int64_t from = balance(state, request.first);
    return from != kNil && from < 0 ? Numbers{from} : transfer(request, state);
}

/// A transaction may run only if the watched keys still have the values that were read after WATCH.
Numbers transfer_if_unchanged(const ClientRequest& request, Numbers& state) {
    if (!std::ranges::equal(read_two(request, state), request.expected)) return {kNil};
    return transfer(request, state);
}

Numbers delete_all(const ClientRequest& /*request*/, Numbers& state) {
    const int64_t deleted = std::ssize(state) - std::ranges::count(state, kNil);
    state.clear();
    return {deleted};
}

/// The account that receives the amount is not declared as a key.
constexpr std::string_view kTransferScript =
    "local from = tonumber(redis.call('GET', KEYS[1]) or 0) if from < 0 then return from end "
    "local left = redis.call('DECRBY', KEYS[1], ARGV[2]) return {left, redis.call('INCRBY', ARGV[1], "
    "ARGV[2])}";
constexpr std::string_view kTransaction = "MULTI; DECRBY $key $value; INCRBY $other $value; EXEC";

constexpr RequestKind kKinds[] = {
    {"read-all", 4, "MGET $keys", read_all, false},
    {"read-one", 2, "GET $key", read_one, false},
    {"read-two", 2, "MULTI; GET $key; GET $other; EXEC", read_two, false},
    {"deposit", 2, "INCRBY $key $value", deposit},
    {"set-two", 1, "MSET $key $value $other $value", set_two},
    {"transfer", 4, kTransaction, transfer},
    {"script-transfer", 5, "EVAL $script 1 $key $other $value", transfer_if_not_overdrawn, true,
     ReplyForm::plain, kTransferScript},
    {"watch", 4, "WATCH $key $other; MGET $key $other", read_two, false, ReplyForm::plain, "",
     "watched-transfer"},
    {"watched-transfer", 0, kTransaction, transfer_if_unchanged, true, ReplyForm::watched},
    {"delete", 0, "DEL $keys", delete_all},
};

}  // namespace accounts_model_cc
}  // namespace

constexpr DataModel kAccountsModel{.name = "accounts",
                                   .kinds = accounts_model_cc::kKinds,
                                   .keys = accounts_model_cc::kAccounts,
                                   .places = accounts_model_cc::kAccounts};

}  // namespace torc::verify
