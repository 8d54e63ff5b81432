#include "types/stream/listed_consumers.h"

#include <algorithm>

#include "base/check.h"

namespace torc {

size_t ListedConsumers::name_bytes() const {
    size_t bytes = 0;
    for (const StreamConsumer& consumer : all_) bytes += consumer.name.size();
    return bytes;
}

size_t ListedConsumers::place_of(std::string_view name) const {
    return static_cast<size_t>(std::ranges::lower_bound(all_, name, {}, &StreamConsumer::name) -
                               all_.begin());
}

size_t ListedConsumers::index_of(uint32_t number) const {
    constexpr size_t kMaxScanned = 32;
    if (names_.empty()) {
        if (size() <= kMaxScanned)
            return static_cast<size_t>(std::ranges::find(all_, number, &StreamConsumer::number) -
                                       all_.begin());
        for (const StreamConsumer& consumer : all_) names_.emplace(consumer.number, consumer.name);
    }
    const auto name = names_.find(number);
    return name == names_.end() ? size() : place_of(name->second);
}

StreamConsumer& ListedConsumers::numbered(uint32_t number) {
    const size_t index = index_of(number);
    TORC_CHECK(index != size());
    return all_[index];
}

std::optional<StreamConsumer> ListedConsumers::find(std::string_view name) const {
    const size_t index = place_of(name);
    return index != size() && all_[index].name == name ? std::optional(all_[index]) : std::nullopt;
}

std::optional<StreamConsumer> ListedConsumers::find(uint32_t number) const {
    const size_t index = index_of(number);
    return index != size() ? std::optional(all_[index]) : std::nullopt;
}

void ListedConsumers::walk(const ConsumerVisit& visit) const {
    for (const StreamConsumer& consumer : all_) visit(consumer);
}

void ListedConsumers::walk_pending(const PendingEntries& pending, const StreamConsumer& consumer,
                                   StreamId from, const PendingLook& look) const {
    size_t left = consumer.pending;
    pending.walk(std::max(from, consumer.oldest), [&](const PendingEntry& entry) {
        return entry.consumer != consumer.number || (look(entry) && --left != 0);
    });
}

uint32_t ListedConsumers::free_number() {
    if (all_.empty()) return 0;
    if (!highest_) highest_ = std::ranges::max(all_, {}, &StreamConsumer::number).number;
    uint32_t number = *highest_ + 1;
    while (index_of(number) != size()) ++number;
    return number;
}

void ListedConsumers::add(const StreamConsumer& consumer) {
    all_.insert(all_.begin() + static_cast<std::ptrdiff_t>(place_of(consumer.name)), consumer);
    if (!names_.empty()) names_.emplace(consumer.number, consumer.name);
    if (highest_) highest_ = std::max(*highest_, consumer.number);
}

void ListedConsumers::erase(uint32_t number) {
    all_.erase(all_.begin() + static_cast<std::ptrdiff_t>(index_of(number)));
    names_.erase(number);
    highest_.reset();
}

void ListedConsumers::set_times(uint32_t number, int64_t seen_ms, int64_t active_ms) {
    StreamConsumer& consumer = numbered(number);
    consumer.seen_ms = seen_ms;
    consumer.active_ms = active_ms;
}

}  // namespace torc
