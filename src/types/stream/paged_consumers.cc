#include "types/stream/paged_consumers.h"

#include <algorithm>
#include <array>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/stream/entry_element.h"

namespace torc {
namespace {
namespace paged_consumers_cc {

constexpr size_t kNumberBytes = sizeof(uint32_t);
// Offsets in a consumer's value.
constexpr size_t kActiveAt = 8, kPendingAt = 16, kOldestAt = 20, kNameAt = 36;

/// The two kinds of keys in the map by number.
class NumberKey {
  public:
    explicit NumberKey(uint32_t number, StreamId id = {}) {
        store_le(bytes_.data(), __builtin_bswap32(number));
        write_entry_name(bytes_.data() + kNumberBytes, id);
    }
    std::string_view of_consumer() const { return {bytes_.data(), kNumberBytes}; }
    std::string_view of_pending() const { return {bytes_.data(), bytes_.size()}; }

  private:
    std::array<char, kNumberBytes + kEntryNameBytes> bytes_{};
};

}  // namespace paged_consumers_cc
}  // namespace

PagedConsumers::PagedConsumers(StreamPages pages, const ListedConsumers& listed,
                               const PendingEntries& pending)
    : by_name_(pages), by_number_(pages) {
    listed.walk([this](const StreamConsumer& consumer) { add(consumer); });
    if (pending.is_paged()) {
        last_unindexed_ = pending.last().value_or(PendingEntry{}).id;
        return;
    }
    pending.walk({}, [this](const PendingEntry& entry) {
        if (last_unindexed_ < entry.id)
            by_number_.put(paged_consumers_cc::NumberKey(entry.consumer, entry.id).of_pending(), {});
        return true;
    });
}

PagedConsumers::PagedConsumers(StreamPages pages, std::string_view root)
    : size_(load_le<uint32_t>(root.data())),
      name_bytes_(load_le<uint64_t>(root.data() + 4)),
      last_unindexed_(load_stream_id(root.data() + 12)),
      by_name_(pages, root.substr(28)),
      by_number_(pages, root.substr(28 + SortedPages::kRootBytes)) {}

void PagedConsumers::save(std::string& to) const {
    append_le(to, size_);
    append_le(to, name_bytes_);
    append_le(to, last_unindexed_.ms);
    append_le(to, last_unindexed_.sequence);
    by_name_.save(to);
    by_number_.save(to);
}

// ---- reading

std::optional<StreamConsumer> PagedConsumers::find(std::string_view name) const {
    const auto number = by_name_.find(name);
    return number ? find(load_le<uint32_t>(number->data())) : std::nullopt;
}

std::optional<StreamConsumer> PagedConsumers::find(uint32_t number) const {
    using namespace paged_consumers_cc;
    const auto value = by_number_.find(NumberKey(number).of_consumer());
    if (!value) return std::nullopt;
    const char* const at = value->data();
    return StreamConsumer{.name = value->substr(kNameAt),
                          .seen_ms = load_le<int64_t>(at),
                          .active_ms = load_le<int64_t>(at + kActiveAt),
                          .number = number,
                          .pending = load_le<uint32_t>(at + kPendingAt),
                          .oldest = load_stream_id(at + kOldestAt)};
}

void PagedConsumers::walk(const ConsumerVisit& visit) const {
    by_name_.walk({}, [&](std::string_view, std::string_view number) {
        const auto consumer = find(load_le<uint32_t>(number.data()));
        TORC_CHECK(consumer.has_value());
        visit(*consumer);
        return true;
    });
}

void PagedConsumers::walk_pending(const PendingEntries& pending, const StreamConsumer& consumer,
                                  StreamId from, const PendingLook& look) const {
    using namespace paged_consumers_cc;
    from = std::max(from, consumer.oldest);
    size_t left = consumer.pending;
    bool goes_on = true;
    const auto visit = [&](const PendingEntry& entry) { return goes_on = look(entry) && --left != 0; };
    if (from <= last_unindexed_)
        pending.walk(from, [&](const PendingEntry& entry) {
            return entry.id <= last_unindexed_ && (entry.consumer != consumer.number || visit(entry));
        });
    if (!goes_on) return;
    const NumberKey first(consumer.number, from);
    by_number_.walk(first.of_pending(), [&](std::string_view key, std::string_view) {
        if (!key.starts_with(first.of_consumer())) return false;
        const auto entry = pending.find(read_entry_name(key.data() + kNumberBytes));
        TORC_CHECK(entry.has_value());
        return visit(*entry);
    });
}

// ---- changes

uint32_t PagedConsumers::free_number() const {
    const auto last = by_number_.last_key();
    uint32_t number = last ? __builtin_bswap32(load_le<uint32_t>(last->data())) + 1 : 0;
    while (find(number)) ++number;  // only after the numbers have wrapped around
    return number;
}

void PagedConsumers::add(const StreamConsumer& consumer) {
    std::string value;
    append_le(value, consumer.number);
    by_name_.put(consumer.name, value);
    value.clear();
    append_le(value, consumer.seen_ms);
    append_le(value, consumer.active_ms);
    append_le(value, consumer.pending);
    append_le(value, consumer.oldest.ms);
    append_le(value, consumer.oldest.sequence);
    value += consumer.name;
    by_number_.put(paged_consumers_cc::NumberKey(consumer.number).of_consumer(), value);
    ++size_;
    name_bytes_ += consumer.name.size();
}

void PagedConsumers::erase(uint32_t number) {
    const auto consumer = find(number);
    TORC_CHECK(consumer.has_value());
    --size_;
    name_bytes_ -= consumer->name.size();
    by_name_.erase(consumer->name);
    by_number_.erase(paged_consumers_cc::NumberKey(number).of_consumer());
}

void PagedConsumers::set_times(uint32_t number, int64_t seen_ms, int64_t active_ms) {
    using namespace paged_consumers_cc;
    char* const at = by_number_.writable(NumberKey(number).of_consumer(), 0, kPendingAt);
    store_le(at, seen_ms);
    store_le(at + kActiveAt, active_ms);
}

void PagedConsumers::set_oldest(uint32_t number, StreamId id) {
    using namespace paged_consumers_cc;
    store_stream_id(by_number_.writable(NumberKey(number).of_consumer(), kOldestAt, kNameAt - kOldestAt), id);
}

void PagedConsumers::count_given(uint32_t number, StreamId id) {
    using namespace paged_consumers_cc;
    const NumberKey key(number, id);
    char* const at = by_number_.writable(key.of_consumer(), kPendingAt, kNameAt - kPendingAt);
    char* const oldest = at + (kOldestAt - kPendingAt);
    StreamConsumer counts{.name = {}, .pending = load_le<uint32_t>(at), .oldest = load_stream_id(oldest)};
    counts.count_given(id);
    store_le(at, counts.pending);
    store_stream_id(oldest, counts.oldest);
    if (last_unindexed_ < id) by_number_.put(key.of_pending(), {});
}

void PagedConsumers::count_taken(uint32_t number, StreamId id) {
    using namespace paged_consumers_cc;
    const NumberKey key(number, id);
    char* const at = by_number_.writable(key.of_consumer(), kPendingAt, kOldestAt - kPendingAt);
    store_le(at, load_le<uint32_t>(at) - 1);
    if (last_unindexed_ < id) by_number_.erase(key.of_pending());
}

void PagedConsumers::clear() {
    by_name_.clear();
    by_number_.clear();
    size_ = 0;
    name_bytes_ = 0;
}

}  // namespace torc
