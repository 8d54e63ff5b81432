// The COMMAND DOCS of the search commands. Versions are those of Redis' search module.
// command_docs.h explains the arguments' notation.
#include "commands/server/built_in_modules.h"

namespace torc {
namespace {
namespace docs_search_cc {

constexpr std::string_view kByKeys = "O(1), and O(n) in the background for the n keys of the database";
constexpr std::string_view kByDeletions = "O(1); with DD, O(n) for n documents";
constexpr std::string_view kByMatches = "O(n) for the n documents that the query's terms match";
constexpr std::string_view kCreateArguments =
    "index on:oneof=ON?(hash! json!) prefixes:block=PREFIX?(count:integer prefix*) language=LANGUAGE? "
    "score:double=SCORE? stopwords:block=STOPWORDS?(count:integer word?*) "
    "fields:block=SCHEMA*(path name=AS? type:oneof(text! tag! numeric! geo! vector!) option?*)";
constexpr std::string_view kAlterArguments =
    "index schema! add! fields:block*(path name=AS? type:oneof(text! tag! numeric! geo! vector!) option?*)";

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "ft._aliasaddifnx",
     .summary = "Acts as FT.ALIASADD, but leaves an existing alias alone. Redis primaries send it.",
     .since = "2.0.0",
     .complexity = "O(1)",
     .arguments = "alias index"},
    {.name = "ft._aliasdelifx",
     .summary = "Acts as FT.ALIASDEL, but accepts a missing alias. Redis primaries send it.",
     .since = "2.0.0",
     .complexity = "O(1)",
     .arguments = "alias"},
    {.name = "ft._alterifnx",
     .summary = "Acts as FT.ALTER, but accepts a field that the index has. Redis primaries send it.",
     .since = "2.0.0",
     .complexity = kByKeys,
     .arguments = kAlterArguments},
    {.name = "ft._createifnx",
     .summary = "Acts as FT.CREATE, but leaves an existing index alone. Redis primaries send it.",
     .since = "2.0.0",
     .complexity = kByKeys,
     .arguments = kCreateArguments},
    {.name = "ft._definitions",
     .summary = "Returns the arguments of FT.CREATE and the aliases of each index that FT._LIST names.",
     .since = "2.0.0",
     .complexity = "O(n) for n indexes"},
    {.name = "ft._dropindexifx",
     .summary = "Acts as FT.DROPINDEX, but accepts a missing index. Redis primaries send it.",
     .since = "2.0.0",
     .complexity = kByDeletions,
     .arguments = "index dd!?"},
    {.name = "ft._list",
     .summary = "Names the indexes whose keys the user may read.",
     .since = "2.0.0",
     .complexity = "O(n) for n indexes"},
    {.name = "ft.aggregate",
     .summary = "Groups, computes, filters and sorts the documents that match a query.",
     .since = "1.1.0",
     .complexity = kByMatches,
     .arguments = "index query step?*"},
    {.name = "ft.aliasadd",
     .summary = "Gives an index a further name.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "alias index"},
    {.name = "ft.aliasdel",
     .summary = "Takes such a further name away.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "alias"},
    {.name = "ft.aliasupdate",
     .summary = "Points an alias, new or not, at an index.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "alias index"},
    {.name = "ft.alter",
     .summary = "Extends the schema of an index, which is then built again.",
     .since = "1.0.0",
     .complexity = kByKeys,
     .arguments = kAlterArguments},
    {.name = "ft.create",
     .summary = "Defines an index over the hashes or JSON documents whose keys have certain prefixes.",
     .since = "1.0.0",
     .complexity = kByKeys,
     .arguments = kCreateArguments},
    {.name = "ft.cursor",
     .summary = "Groups the commands on the rows that FT.AGGREGATE WITHCURSOR has kept.",
     .since = "1.1.0",
     .complexity = "That of the subcommand"},
    {.name = "ft.cursor|del",
     .summary = "Frees the rows of a cursor that won't be read.",
     .since = "1.1.0",
     .complexity = "O(n) for n rows",
     .arguments = "index cursor:integer"},
    {.name = "ft.cursor|read",
     .summary = "Fetches the next rows of a cursor.",
     .since = "1.1.0",
     .complexity = "O(n) for n rows returned",
     .arguments = "index cursor:integer count:integer=COUNT?"},
    {.name = "ft.drop",
     .summary = "Removes an index, and without KEEPDOCS its documents too. Older clients send it.",
     .since = "1.0.0",
     .complexity = "O(n) for n documents; with KEEPDOCS, O(1)",
     .arguments = "index keepdocs!?"},
    {.name = "ft.dropindex",
     .summary = "Removes an index, and with DD its documents too.",
     .since = "2.0.0",
     .complexity = kByDeletions,
     .arguments = "index dd!?"},
    {.name = "ft.info",
     .summary = "Shows the schema of an index, its number of documents and its size.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "index"},
    {.name = "ft.search",
     .summary = "Counts the documents that match a query, and returns the best of them.",
     .since = "1.0.0",
     .complexity = kByMatches,
     .arguments = "index query nocontent!? verbatim!? withscores!? withsortkeys!? "
                  "return:block=RETURN?(count:integer field?*) scorer=SCORER? "
                  "sortby:block=SORTBY?(field order:oneof?(asc! desc!)) "
                  "limit:block=LIMIT?(offset:integer count:integer) timeout:integer=TIMEOUT? "
                  "params:block=PARAMS?(count:integer pairs:block*(name value)) dialect:integer=DIALECT?"},
    {.name = "ft.tagvals",
     .summary = "Lists the tags that occur in a field, each once.",
     .since = "1.0.0",
     .complexity = "O(n) for n distinct tags",
     .arguments = "index field"},
};
// clang-format on

}  // namespace docs_search_cc
}  // namespace

std::span<const CommandDoc> search_docs() {
    return docs_search_cc::kDocs;
}

}  // namespace torc
