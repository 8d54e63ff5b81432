#include "keyspace/indexing/index_set.h"

#include <algorithm>
#include <utility>

#include "cluster/wire/cell_name.h"

namespace torc {

static std::string_view name_of_kept_index(const std::shared_ptr<KeptIndex>& kept) {
    return kept->definition().name;
}

/// A rule looks at a key's hash tag if it has one, and else at the whole key.
bool KeptIndex::may_hold(const RulePattern& keys) const {
    return has_tagged_keys.load() ||
           std::ranges::any_of(definition().prefixes, [&](const std::string& prefix) {
               return keys.text.starts_with(prefix) || keys.matches(prefix);
           });
}

IndexSet::IndexSet(uint64_t generation, Place place, Indexes indexes)
    : generation_(generation), place_(place), indexes_(std::move(indexes)) {
    std::ranges::sort(indexes_, {}, name_of_kept_index);
    std::vector<std::string_view> all;
    for (const auto& kept : indexes_) all.append_range(kept->definition().prefixes);
    std::ranges::sort(all);
    for (const std::string_view prefix : all)
        if (prefixes_.empty() || !prefix.starts_with(prefixes_.back())) prefixes_.push_back(prefix);
}

std::shared_ptr<KeptIndex> IndexSet::find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(indexes_, name, {}, name_of_kept_index);
    return found != indexes_.end() && name_of_kept_index(*found) == name ? *found : nullptr;
}

std::optional<DocumentName> IndexSet::covered(std::string_view stored_name, ShardId shard) const {
    const DatabaseKey shown =
        place_.has_cells ? split_cell_name(stored_name) : DatabaseKey{place_.db, stored_name};
    if (shown.db != place_.db || !covers(shown.key) || (place_.has_cells && is_lock_table(stored_name)))
        return std::nullopt;
    return DocumentName{stored_name, static_cast<uint8_t>(stored_name.size() - shown.key.size()), shard};
}

bool IndexSet::covers(std::string_view key) const {
    const auto after = std::ranges::upper_bound(prefixes_, key);
    return after != prefixes_.begin() && key.starts_with(after[-1]);
}

bool IndexSet::may_begin_with(char first) const {
    const auto may_match = [&](std::string_view prefix) {
        return prefix.empty() || prefix.front() == first ||
               (place_.has_cells && first == kCellNameMarker.front());
    };
    return std::ranges::any_of(prefixes_, may_match);
}

}  // namespace torc
