#include "tools/restore/index_restore.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace torc {
namespace {

class IndexRestorer {
  public:
    IndexRestorer(ClusterConnection& target, const WriteRules& rules, RestoreReport& report)
        : target_(target), rules_(rules), report_(report) {}

    Result<void> run(std::span<const SavedIndex> past);

  private:
    Result<void> list_target();
    Result<void> delete_others(std::span<const SavedIndex> past);
    Result<void> restore(const SavedIndex& index);
    Result<void> restore_aliases(const SavedIndex& index);
    Result<bool> drop(const std::string& name);
    /// Returns false if the target has refused it.
    Result<bool> change(const ClusterConnection::Words& words);

    ClusterConnection& target_;
    const WriteRules& rules_;
    RestoreReport& report_;
    bool is_listed_ = false;
    std::map<std::string, std::vector<std::string>> indexes_;  // of the target, with their words
    std::map<std::string, std::string> aliases_;               // of the target, with their indexes
};

Result<bool> IndexRestorer::change(const ClusterConnection::Words& words) {
    const auto reply = rules_.is_dry_run ? Result<ReplyTree>() : target_.call(0, words);
    if (!reply && reply.error().kind != ErrorKind::refused) return fail(reply.error());
    if (!reply) report_.refused.add(0, words[1], reply.error().message);
    return reply.has_value();
}

/// Redis lacks the command. It then gets FT.CREATE, and refuses that for an index that it has.
Result<void> IndexRestorer::list_target() {
    const auto listed = target_.call(0, {"FT._DEFINITIONS"});
    if (!listed) return listed.error().kind == ErrorKind::refused ? Result<void>() : fail(listed.error());
    is_listed_ = true;
    for (const SavedIndex& index : saved_indexes_in(*listed)) {
        indexes_[index.name()] = index.words;
        for (const std::string& alias : index.aliases) aliases_[alias] = index.name();
    }
    return {};
}

Result<bool> IndexRestorer::drop(const std::string& name) {
    const auto is_dropped = change({"FT.DROPINDEX", name});
    if (is_dropped.value_or(false))
        std::erase_if(aliases_, [&name](const auto& alias) { return alias.second == name; });
    return is_dropped;
}

Result<void> IndexRestorer::delete_others(std::span<const SavedIndex> past) {
    for (const auto& [name, words] : indexes_) {
        if (std::ranges::contains(past, name, &SavedIndex::name)) continue;
        const auto is_dropped = drop(name);
        if (!is_dropped) return fail(is_dropped.error());
        if (*is_dropped) report_.indexes_deleted.add(0, name);
    }
    for (const auto& [alias, name] : std::map(aliases_)) {
        const auto has_it = [&alias](const SavedIndex& index) {
            return std::ranges::contains(index.aliases, alias);
        };
        if (std::ranges::any_of(past, has_it)) continue;
        const auto is_deleted = change({"FT.ALIASDEL", alias});
        if (!is_deleted) return fail(is_deleted.error());
        if (!*is_deleted) continue;
        report_.indexes_deleted.add(0, alias);
        aliases_.erase(alias);
    }
    return {};
}

Result<void> IndexRestorer::restore_aliases(const SavedIndex& index) {
    for (const std::string& alias : index.aliases) {
        const auto theirs = aliases_.find(alias);
        if (theirs != aliases_.end() && theirs->second == index.name()) continue;
        if (theirs != aliases_.end() && !rules_.replaces) {
            report_.indexes_kept.add(0, alias);
            continue;
        }
        const auto changed =
            change({rules_.replaces ? "FT.ALIASUPDATE" : "FT.ALIASADD", alias, index.name()});
        if (!changed) return fail(changed.error());
    }
    return {};
}

Result<void> IndexRestorer::restore(const SavedIndex& index) {
    const auto theirs = indexes_.find(index.name());
    if (theirs != indexes_.end() && theirs->second == index.words) return restore_aliases(index);
    if (theirs != indexes_.end() && !rules_.replaces) {
        report_.indexes_kept.add(0, index.name());
        return restore_aliases(index);
    }
    Result<bool> is_done = theirs == indexes_.end() ? true : drop(index.name());
    // FT._CREATEIFNX would accept an alias of that name, but only it takes an index from Redis with
    // SKIPINITIALSCAN.
    const bool is_free = is_listed_ && !aliases_.contains(index.name());
    if (is_done.value_or(false)) is_done = change(is_free ? index.creation() : index.creation("FT.CREATE"));
    if (!is_done) return fail(is_done.error());
    if (!*is_done) return {};
    report_.indexes_written.add(0, index.name());
    return restore_aliases(index);
}

Result<void> IndexRestorer::run(std::span<const SavedIndex> past) {
    if (auto listed = list_target(); !listed) return listed;
    if (rules_.deletes_others)
        if (auto deleted = delete_others(past); !deleted) return deleted;
    for (const SavedIndex& index : past)
        if (auto restored = restore(index); !restored) return restored;
    return {};
}

}  // namespace

Result<void> restore_indexes(ClusterConnection& target, std::span<const SavedIndex> past,
                             const WriteRules& rules, RestoreReport& report) {
    if (past.empty() && !rules.deletes_others) return {};
    return IndexRestorer(target, rules, report).run(past);
}

}  // namespace torc
