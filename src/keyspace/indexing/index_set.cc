#include "keyspace/indexing/index_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/wire/cell_name.h"

namespace torc {

static std::string_view name_of_kept_index(const std::shared_ptr<KeptIndex>& kept) {
    return kept->definition().name;
}

IndexSet::IndexSet(uint64_t generation, Place place, Indexes indexes)
    : generation_(generation), place_(place), indexes_(std::move(indexes)) {
    std::ranges::sort(indexes_, {}, [](const std::shared_ptr<KeptIndex>& kept) {
        return std::pair(name_of_kept_index(kept), kept->first_generation);
    });
    std::ranges::unique_copy(indexes_, std::back_inserter(serving_), {}, name_of_kept_index);
    std::vector<std::string_view> all;
    for (const auto& kept : serving_)
        if (!kept->stop) all.append_range(kept->definition().prefixes);
    std::ranges::sort(all);
    for (const std::string_view prefix : all)
        if (prefixes_.empty() || !prefix.starts_with(prefixes_.back())) prefixes_.push_back(prefix);
}

std::shared_ptr<KeptIndex> IndexSet::find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(serving_, name, {}, name_of_kept_index);
    return found != serving_.end() && name_of_kept_index(*found) == name ? *found : nullptr;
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
