// Lists in several keys, with appends to two at once and moves between them. Reads show the order of all
// appends, so the checker finds any cycle of dependencies among transactions, and any lost or doubled
// element.
//
// The state has the elements of each list, followed by kEnd.
#include <algorithm>
#include <deque>
#include <utility>

#include "verify/model.h"

namespace torc::verify {
namespace {
namespace lists_model_cc {

constexpr unsigned kLists = 3;
constexpr int64_t kEnd = 0;

using List = std::deque<int64_t>;

/// Adapts a function of the request's two lists and its value to RequestKind::apply.
template <Numbers (*kChange)(List& first, List& second, int64_t value)>
Numbers on_lists(const ClientRequest& request, Numbers& state) {
    std::array<List, kLists> lists;
    size_t index = 0;
    for (const int64_t element : std::exchange(state, {})) {
        if (element == kEnd)
            ++index;
        else
            lists[index].push_back(element);
    }
    Numbers reply = kChange(lists[request.first], lists[request.second], request.value);
    for (const List& list : lists) {
        state.insert(state.end(), list.begin(), list.end());
        state.push_back(kEnd);
    }
    if (state.size() == kLists) state.clear();
    return reply;
}

Numbers read_one(List& first, List& /*second*/, int64_t /*value*/) {
    return {first.begin(), first.end()};
}

Numbers append_to_two(List& first, List& second, int64_t value) {
    first.push_back(value);
    second.push_back(value);
    return {std::ssize(first), std::ssize(second)};
}

/// Two of these that miss each other's append are a write skew.
Numbers append_and_read_other(List& first, List& second, int64_t value) {
    first.push_back(value);
    return {std::ssize(first), second.empty() ? kNil : second.back()};
}

Numbers move_element(List& first, List& second, int64_t /*value*/) {
    if (first.empty()) return {kNil};
    second.push_back(first.front());
    first.pop_front();
    return {second.back()};
}

Numbers rename_if_present(List& first, List& second, int64_t /*value*/) {
    if (first.empty()) return {0};
    second = std::exchange(first, {});
    return {std::ssize(second)};
}

Numbers pop_from_either(List& first, List& second, int64_t /*value*/) {
    List& list = first.empty() ? second : first;
    if (list.empty()) return {kNil};
    const int64_t element = list.front();
    list.pop_front();
    return {element};
}

Numbers read_all(const ClientRequest& /*request*/, Numbers& state) {
    return state.empty() ? Numbers(kLists, kEnd) : state;
}

Numbers delete_all(const ClientRequest& /*request*/, Numbers& state) {
    int64_t deleted = 0;
    for (size_t i = 1; i < state.size(); ++i) deleted += state[i] == kEnd && state[i - 1] != kEnd ? 1 : 0;
    state.clear();
    return {deleted};
}

constexpr std::string_view kReadAll =
    "local all = {} for _, key in ipairs(KEYS) do "
    "for _, element in ipairs(redis.call('LRANGE', key, 0, -1)) do all[#all + 1] = element end "
    "all[#all + 1] = 0 end return all";
/// The destination is not declared as a key.
constexpr std::string_view kRename =
    "local length = redis.call('LLEN', KEYS[1]) "
    "if length > 0 then redis.call('RENAME', KEYS[1], ARGV[1]) end return length";

/// BLPOP on two keys is left out. If one transaction fills both, Redis serves the key that was filled first,
/// which no sequential model can tell.
constexpr RequestKind kKinds[] = {
    {"read-all", 3, "EVAL $script 3 $keys", read_all, false, ReplyForm::plain, kReadAll},
    {"read-one", 2, "LRANGE $key 0 -1", on_lists<read_one>, false},
    {"append-two", 3, "MULTI; RPUSH $key $value; RPUSH $other $value; EXEC", on_lists<append_to_two>},
    {"append-and-read", 4, "MULTI; RPUSH $key $value; LINDEX $other -1; EXEC",
     on_lists<append_and_read_other>},
    {"move", 3, "LMOVE $key $other LEFT RIGHT", on_lists<move_element>},
    {"blocking-move", 4, "BLMOVE $key $other LEFT RIGHT 0.05", on_lists<move_element>},
    {"rename", 1, "EVAL $script 1 $key $other", on_lists<rename_if_present>, true, ReplyForm::plain, kRename},
    {"pop", 6, "LMPOP 2 $key $other LEFT", on_lists<pop_from_either>, true, ReplyForm::key_first},
    {"delete", 0, "DEL $keys", delete_all},
};

}  // namespace lists_model_cc
}  // namespace

constexpr DataModel kListsModel{.name = "lists",
                                .kinds = lists_model_cc::kKinds,
                                .keys = lists_model_cc::kLists,
                                .places = lists_model_cc::kLists};

}  // namespace torc::verify
