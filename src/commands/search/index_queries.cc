// The commands that read search indexes. src/search has their arguments and replies.
#include <optional>
#include <vector>

#include "commands/call.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"
#include "commands/server/built_in_modules.h"
#include "resp/number.h"
#include "search/aggregate/cursor_table.h"

namespace torc {
namespace {
namespace index_queries_cc {

IndexRequest request_of(Call& call) {
    return {call.node.users(), call.client, call.spec, call.args};
}

template <ParseIndexQuery* kParse, bool kReportsProgress = false>
void query(Call& call) {
    call.node.search()->run_query(call, {kParse, kReportsProgress});
}

void list(Call& call) {
    const auto all = call.node.search()->definitions();
    std::vector<std::string_view> names;
    for (const auto& [name, index] : all->indexes)
        if (request_of(call).check_access(*index, kKeyAccess)) names.emplace_back(name);
    call.reply.set(names.size());
    for (const std::string_view name : names) call.reply.bulk(name);
}

void list_definitions(Call& call) {
    const auto all = call.node.search()->definitions();
    std::vector<SavedIndex> indexes = all->saved();
    std::erase_if(indexes, [&](const SavedIndex& index) {
        return !request_of(call).check_access(*all->find(index.name()), kKeyAccess);
    });
    const auto reply_list = [&call](std::string_view name, const std::vector<std::string>& words) {
        call.reply.bulk(name);
        call.reply.array(words.size());
        for (const std::string& word : words) call.reply.bulk(word);
    };
    call.reply.array(indexes.size());
    for (const SavedIndex& index : indexes) {
        call.reply.map(2);
        reply_list("arguments", index.words);
        reply_list("aliases", index.aliases);
    }
}

/// Replies with an error, and returns nothing, if args[3] is malformed.
std::optional<uint64_t> cursor_id_of(Call& call) {
    const std::optional<int64_t> id = parse_integer(call.args[3]);
    if (id && *id >= 0) return *id;
    call.reply.error("Bad cursor ID");
    return std::nullopt;
}

void read_cursor(Call& call) {
    std::optional<uint64_t> count;
    if (call.args.size() > 4) {
        if (call.args.size() != 6 || !word_is(call.args[4], "count"))
            return call.reply.error(errors::kSyntax);
        const std::optional<int64_t> number = parse_integer(call.args[5]);
        if (!number || *number < 0) return call.reply.error("Bad value for COUNT");
        count = *number;
    }
    if (const auto id = cursor_id_of(call)) call.node.search()->read_cursor(call, *id, count);
}

void erase_cursor(Call& call) {
    const auto index = request_of(call).readable_index(*call.node.search()->definitions(), call.args[2]);
    if (!index) return call.reply.error(index.error().message);
    if (const auto id = cursor_id_of(call))
        reply_result(call, call.node.search()->cursors().erase({*id, (*index)->name}));
}

constexpr uint64_t kReadsIndex = kCatRead | kCatSearch;

constexpr CommandSpec query_row(std::string_view name, int arity, CommandFn run) {
    return on_cluster({name, arity, kReadonly | kSearches, kReadsIndex, {}, run}, Spread::to_nodes);
}

// A script may run twice, and would lose the rows that its first run has read.
constexpr CommandSpec kCursorCommands[] = {
    on_cluster({"del", 4, kReadonly | kNoScript, kReadsIndex, {}, erase_cursor}, Spread::index_cursor),
    on_cluster({"read", -4, kReadonly | kNoScript | kSearches, kReadsIndex, {}, read_cursor},
               Spread::index_cursor),
};

constexpr CommandSpec kRows[] = {
    query_row("ft.search", -3, query<parse_search_query>),
    query_row("ft.aggregate", -3, query<parse_aggregate_query>),
    query_row("ft.info", 2, query<parse_info_query, true>),
    query_row("ft.tagvals", 3, query<parse_tag_values_query>),
    {"ft._list", 1, kReadonly, kReadsIndex, {}, list},
    // Outside the category kCatSearch it isn't routed, so that an export needs no majority.
    {"ft._definitions", 1, kReadonly, kCatRead, {}, list_definitions},
    {"ft.cursor", -2, 0, kCatSearch, {}, nullptr, kCursorCommands},
};

}  // namespace index_queries_cc
}  // namespace

std::span<const CommandSpec> index_query_commands() {
    return index_queries_cc::kRows;
}

}  // namespace torc
