#include "stats/frequent_keys.h"

#include <algorithm>
#include <map>

namespace torc {

void FrequentKeys::add(std::string_view key, uint64_t weight) {
    key = key.substr(0, kMaxKeyBytes);
    auto found = counters_.find(key);
    if (found == counters_.end()) {
        if (counters_.size() == kCapacity) drop_lighter_half();
        found = counters_.emplace(key, Counter{}).first;
    }
    found->second.credit += weight;
    found->second.total += weight;
}

void FrequentKeys::drop_lighter_half() {
    std::vector<uint64_t> credits;
    credits.reserve(counters_.size());
    for (const auto& [key, counter] : counters_) credits.push_back(counter.credit);
    const auto middle = credits.begin() + std::ssize(credits) / 2;
    std::ranges::nth_element(credits, middle);
    const uint64_t median = *middle;
    std::erase_if(counters_, [median](const auto& entry) { return entry.second.credit <= median; });
    for (auto& [key, counter] : counters_) counter.credit -= median;
}

void FrequentKeys::append_to(std::vector<HotKey>& keys) const {
    keys.reserve(keys.size() + counters_.size());
    for (const auto& [key, counter] : counters_) keys.push_back({key, counter.total});
}

std::vector<HotKey> heaviest_keys(std::span<const HotKey> keys, size_t count) {
    std::map<std::string_view, uint64_t> sums;
    for (const HotKey& key : keys) sums[key.name] += key.weight;
    std::vector<HotKey> heaviest;
    heaviest.reserve(sums.size());
    for (const auto& [name, weight] : sums) heaviest.push_back({std::string(name), weight});
    std::ranges::sort(heaviest, [](const HotKey& a, const HotKey& b) {
        return a.weight != b.weight ? a.weight > b.weight : a.name < b.name;
    });
    heaviest.resize(std::min(count, heaviest.size()));
    return heaviest;
}

}  // namespace torc
