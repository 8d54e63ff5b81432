// FT.CREATE, FT.ALTER, FT.DROPINDEX and the commands on aliases. The names with an underscore are those that
// a Redis primary sends to its replicas. Libraries match the error texts that have no error code.
#include "commands/search/index_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "commands/call.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"
#include "commands/server/built_in_modules.h"

namespace torc {
namespace {
namespace index_changes_cc {

using Change = Result<void> (*)(const IndexRequest&, IndexDefinitions&);

/// Unlike IndexRequest::readable_index(), it has the error text of the commands in this file.
Result<IndexDefinitions::Definition> index_named(const IndexRequest& request, const IndexDefinitions& all,
                                                 std::string_view name) {
    if (all.find(name) == nullptr) return fail(ErrorKind::not_found, "Unknown index name");
    return request.readable_index(all, name);
}

Result<void> create(const IndexRequest& request, IndexDefinitions& all) {
    if (request.client.db.load() != 0) return fail(ErrorKind::invalid, "Cannot create index on db != 0");
    if (all.find(request.args[1]) != nullptr) return fail(ErrorKind::exists, "Index already exists");
    if (all.indexes.size() >= IndexDefinitions::kMaxIndexes)
        return fail(ErrorKind::refused,
                    fmt::format("ERR there can be at most {} indexes", IndexDefinitions::kMaxIndexes));
    auto index = parse_definition(request.args.subspan(1));
    if (!index) return fail(index.error());
    // An index from Redis may have this option, which a restart of Redis would undo too.
    if (index->skips_initial_scan && request.spec.name == "ft.create")
        return fail(ErrorKind::invalid,
                    "ERR SKIPINITIALSCAN is not supported: an index covers all keys with its prefixes");
    if (auto allowed = request.check_access(*index, kKeyAccess); !allowed) return allowed;
    all.indexes.emplace(request.args[1], std::make_shared<const IndexDefinition>(std::move(*index)));
    return {};
}

Result<void> alter(const IndexRequest& request, IndexDefinitions& all) {
    const auto old = index_named(request, all, request.args[1]);
    if (!old) return fail(old.error());
    auto index = altered_definition(**old, request.args.subspan(2));
    if (!index && index.error().message.starts_with("Duplicate field"))
        return fail(ErrorKind::exists, index.error().message);
    if (!index) return fail(index.error());
    all.indexes[(*old)->name] = std::make_shared<const IndexDefinition>(std::move(*index));
    return {};
}

/// The dispatcher takes a command with DD that stands alone, so any other comes here.
Result<void> drop(const IndexRequest& request, IndexDefinitions& all) {
    const Args args = request.args;
    const auto index = index_named(request, all, args[1]);
    if (!index) return fail(index.error());
    // redis-py sends an empty word in place of DD.
    const auto is_option = [](std::string_view word) {
        return word.empty() || word_is(word, "dd") || word_is(word, "keepdocs") ||
               word_is(word, "_forcekeepdocs");
    };
    if (args.size() > 4 || !std::ranges::all_of(args.subspan(2), is_option) ||
        (args.size() == 4 && !word_is(args[3], "_forcekeepdocs")))
        return fail(ErrorKind::invalid, std::string(errors::kSyntax));
    if (deletes_documents(request.client, request.spec, args))
        return fail(ErrorKind::invalid,
                    "ERR A transaction or script can't drop an index together with its documents");
    std::erase_if(all.aliases, [&](const auto& alias) { return alias.second == (*index)->name; });
    all.indexes.erase((*index)->name);
    return {};
}

Result<void> remove_alias(const IndexRequest& request, IndexDefinitions& all) {
    const auto alias = all.aliases.find(request.args[1]);
    if (alias == all.aliases.end()) return fail(ErrorKind::not_found, "Alias does not exist");
    if (const auto index = all.find(alias->second))
        if (auto allowed = request.check_access(*index, kKeyAccess); !allowed) return allowed;
    all.aliases.erase(alias);
    return {};
}

Result<void> add_alias(const IndexRequest& request, IndexDefinitions& all) {
    constexpr size_t kMaxAliasBytes = 1024;
    const std::string_view alias = request.args[1];
    const auto index = index_named(request, all, request.args[2]);
    if (!index) return fail(index.error());
    if (all.indexes.contains(alias))
        return fail(ErrorKind::exists, "Alias conflicts with an existing index name");
    if (all.find(alias) != nullptr) return fail(ErrorKind::exists, "Alias already exists");
    if (alias.size() > kMaxAliasBytes || all.aliases.size() >= IndexDefinitions::kMaxAliases)
        return fail(ErrorKind::refused, fmt::format("ERR there can be at most {} aliases of at most {} bytes",
                                                    IndexDefinitions::kMaxAliases, kMaxAliasBytes));
    all.aliases.insert_or_assign(std::string(alias), (*index)->name);
    return {};
}

template <Change kChange, ErrorKind kIgnored>
Result<void> ignoring(const IndexRequest& request, IndexDefinitions& all) {
    const Result<void> changed = kChange(request, all);
    return changed || changed.error().kind == kIgnored ? Result<void>() : changed;
}

Result<void> update_alias(const IndexRequest& request, IndexDefinitions& all) {
    const auto removed = ignoring<remove_alias, ErrorKind::not_found>(request, all);
    return removed ? add_alias(request, all) : removed;
}

void run(Call& call) {
    const IndexRequest request{call.node.users(), call.client, call.spec, call.args};
    reply_result(call, call.node.search()->change(
                           [&](IndexDefinitions& all) { return apply_index_change(request, all); }));
}

/// A Redis replica may lack search, and would stop at the command.
void replicate(ReplicaFeed& feed) {
    if (feed.ran().reply.starts_with('+')) feed.send_to_torc(feed.args());
}

struct Row {
    std::string_view name;
    int arity;
    uint64_t flags;
    Change change;
    bool deletes_by_default = false;
};
constexpr Row kRows[] = {
    {"ft.create", -2, kDenyOom, create},
    {"ft.alter", -2, kDenyOom, alter},
    {"ft.drop", -2, kMayDeleteDocuments, drop, true},
    {"ft.dropindex", -2, kMayDeleteDocuments, drop},
    {"ft.aliasadd", 3, 0, add_alias},
    {"ft.aliasupdate", 3, 0, update_alias},
    {"ft.aliasdel", 2, 0, remove_alias},
    {"ft._createifnx", -2, kDenyOom, ignoring<create, ErrorKind::exists>},
    {"ft._alterifnx", -2, kDenyOom, ignoring<alter, ErrorKind::exists>},
    {"ft._dropindexifx", -2, kMayDeleteDocuments, ignoring<drop, ErrorKind::not_found>},
    {"ft._aliasaddifnx", 3, 0, ignoring<add_alias, ErrorKind::exists>},
    {"ft._aliasdelifx", 2, 0, ignoring<remove_alias, ErrorKind::not_found>},
};

constexpr auto kSpecs = [] {
    std::array<CommandSpec, std::size(kRows)> specs;
    std::ranges::transform(kRows, specs.begin(), [](const Row& row) {
        const uint64_t risk = (row.flags & kMayDeleteDocuments) != 0 ? uint64_t{kCatDangerous} : 0;
        // The lock of kRunsCommands orders these changes in the replicas' stream, and against snapshots.
        const CommandSpec spec{
            row.name, row.arity, kWrite | kRunsCommands | row.flags, kCatWrite | kCatSearch | risk, {}, run};
        return on_cluster(always_replicated(spec, replicate), Spread::index_change);
    });
    return specs;
}();

void merge_indexes(Call& call) {
    const auto answer = call.node.search()->merge_definitions(call.args[1]);
    answer ? call.reply.bulk(*answer) : call.reply.error(answer.error().message);
}

}  // namespace index_changes_cc
}  // namespace

constexpr CommandSpec kMergeIndexesCommand{"indexes", 2,  kInternal | kSkipMonitor | kSkipSlowlog,
                                           0,         {}, index_changes_cc::merge_indexes};

Result<void> apply_index_change(const IndexRequest& request, IndexDefinitions& all) {
    using namespace index_changes_cc;
    return std::ranges::find(kRows, request.spec.name, &Row::name)->change(request, all);
}

bool deletes_documents(const ClientState& client, const CommandSpec& spec, Args args) {
    using namespace index_changes_cc;
    if ((spec.flags & kMayDeleteDocuments) == 0 || args.size() > 3 || client.source_epoch != 0) return false;
    if (args.size() == 3 && !args[2].empty()) return word_is(args[2], "dd");
    return std::ranges::find(kRows, spec.name, &Row::name)->deletes_by_default;
}

std::span<const CommandSpec> index_definition_commands() {
    return index_changes_cc::kSpecs;
}

}  // namespace torc
