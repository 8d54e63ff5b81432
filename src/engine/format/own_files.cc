#include "engine/format/own_files.h"

#include <algorithm>

#include "base/text/ascii.h"

namespace torc {
namespace {

/// The files that are first written as NAME.tmp, by any layer. If a name is missing here, a draft that a
/// crash has left stays until that file is written again.
constexpr std::string_view kDraftedNames[] = {
    "MANIFEST",          "RECORDS-LOST",         "UPGRADING",
    "functions",         "last-backup",          "rdb-written",
    "source-position",   "cluster-auto-reaping", "cluster-clock",
    "cluster-databases", "cluster-functions",    "cluster-handoffs",
    "cluster-keys",      "cluster-members",      "cluster-node",
    "cluster-numbering", "cluster-orders",       "cluster-own-keys",
    "cluster-promises",  "cluster-reaping",      "cluster-ring",
    "cluster-source",    "cluster-users",        "IMPORTING",
    "REPLACING",         "import-left-out",      "cluster-configured-users",
    "search-indexes",    "cluster-follower",     "backup-setup",
    "restored-setup"};

bool has_id_between(std::string_view name, std::string_view prefix, std::string_view suffix) {
    if (!name.starts_with(prefix)) return false;
    name.remove_prefix(prefix.size());
    return name.ends_with(suffix) && is_file_id(name.substr(0, name.size() - suffix.size()));
}

bool is_drafted_file(std::string_view name) {
    return std::ranges::find(kDraftedNames, name) != std::end(kDraftedNames) || is_log_or_table_file(name);
}

}  // namespace

bool is_file_id(std::string_view text) {
    return text.size() == 16 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool is_log_or_table_file(std::string_view name) {
    return has_id_between(name, "", ".seg") || has_id_between(name, "", ".hint") ||
           has_id_between(name, "", ".table") || has_id_between(name, "", ".gone");
}

bool is_redo_file(std::string_view name) {
    constexpr std::string_view kPrefix = "cluster-redo-";
    if (name.ends_with(".part") || name.ends_with(".tail")) name = name.substr(0, name.rfind('.'));
    return name.starts_with(kPrefix) && parse_digits(name.substr(kPrefix.size()));
}

bool is_own_draft(std::string_view name) {
    if (!name.ends_with(".tmp")) return false;
    const std::string_view stem = name.substr(0, name.rfind('.'));
    return is_drafted_file(stem) || stem == "save.rdb" || stem == "source.rdb" ||
           has_id_between(stem, "export-", "");
}

bool is_own_file(std::string_view name) {
    return is_log_or_table_file(name) || is_redo_file(name) || is_own_draft(name) || is_drafted_file(name);
}

}  // namespace torc
