#include "types/stream/stream_producers.h"

#include <algorithm>
#include <utility>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {
namespace stream_producers_cc {

using namespace std::string_view_literals;

constexpr std::string_view kRecordGroup = "\0torc:producers\0"sv;
constexpr const char *kSettingsRow = "s", *kCountsRow = "c";
constexpr size_t kMaxExpiredAtOnce = 4;

std::string producer_row(std::string_view producer) {
    return std::string("p").append(producer);
}

std::string message_row(uint32_t producer, Hash128 hash) {
    std::string name = "m";
    append_le(name, producer);
    append_le(name, hash.low);
    append_le(name, hash.high);
    return name;
}

/// Returns nothing if the row isn't a message's.
std::optional<Hash128> hash_in_row(std::string_view name) {
    constexpr size_t kHashAt = 1 + sizeof(uint32_t);
    if (name.size() != kHashAt + sizeof(Hash128)) return std::nullopt;
    return Hash128{load_le<uint64_t>(name.data() + kHashAt), load_le<uint64_t>(name.data() + kHashAt + 8)};
}

StreamId entry_of(const StreamConsumer& message) {
    return {static_cast<uint64_t>(message.seen_ms), static_cast<uint64_t>(message.active_ms)};
}

StreamConsumer counts_of(const StreamGroup& record) {
    return record.find_consumer(kCountsRow).value_or(StreamConsumer{.name = {}, .active_ms = 0});
}

int64_t time_of(StreamId entry) {
    return static_cast<int64_t>(std::min<uint64_t>(entry.ms, INT64_MAX));
}

ProducerSettings settings_of(const StreamGroup& record) {
    constexpr int64_t kLongestDurationS = INT32_MAX;
    const StreamConsumer row = record.find_consumer(kSettingsRow).value_or(StreamConsumer{});
    return {std::clamp<int64_t>(row.seen_ms, 0, kLongestDurationS), row.active_ms};
}

/// Messages up to this time have expired.
int64_t latest_expired_ms(const StreamGroup& record, int64_t now_ms) {
    return now_ms - settings_of(record).duration_s * 1000;
}

/// Calls must come in the order of the pending ids.
void add_message(ProducerRecord& to, const StreamGroup& record, const PendingEntry& message) {
    const auto sender = record.find_consumer(static_cast<uint32_t>(message.id.ms));
    const auto sent = record.find_consumer(message.consumer);
    const auto hash = sent ? hash_in_row(sent->name) : std::nullopt;
    if (!sender || sender->name.empty() || !sent || !hash) return;
    const std::string_view name = sender->name.substr(1);
    if (to.producers.empty() || to.producers.back().name != name)
        to.producers.push_back({std::string(name), {}});
    to.producers.back().messages.push_back({*hash, entry_of(*sent)});
}

/// A new group must be put before it gets consumers, so that replicas are told of them.
StreamGroup take_record(StreamGroups& groups) {
    StreamGroup empty(kRecordGroup);
    if (!groups.contains(kRecordGroup)) groups.put(empty);
    return groups.find(kRecordGroup).value_or(std::move(empty));
}

}  // namespace stream_producers_cc
}  // namespace

bool is_producer_record(std::string_view group) {
    return group == stream_producers_cc::kRecordGroup;
}

bool is_settings_row(const StreamConsumer& row) {
    return row.name == stream_producers_cc::kSettingsRow;
}

std::vector<StreamGroup> client_groups(const StreamGroups& groups) {
    std::vector<StreamGroup> all = groups.all();
    std::erase_if(all,
                  [](const StreamGroup& group) { return group.name() == stream_producers_cc::kRecordGroup; });
    return all;
}

size_t client_group_count(const StreamGroups& groups) {
    return groups.size() - (groups.contains(stream_producers_cc::kRecordGroup) ? 1 : 0);
}

std::optional<ProducerFigures> producer_figures(const StreamGroups& groups, int64_t now_ms) {
    using namespace stream_producers_cc;
    const auto record = groups.find(kRecordGroup);
    if (!record) return std::nullopt;
    const StreamConsumer counts = counts_of(*record);
    ProducerFigures figures{
        .settings = settings_of(*record), .added = counts.seen_ms, .duplicates = counts.active_ms};
    const int64_t expired_ms = latest_expired_ms(*record, now_ms);
    uint64_t last_producer = UINT64_MAX;
    record->pending().walk({}, [&](const PendingEntry& message) {
        if (message.delivered_ms <= expired_ms) return true;
        ++figures.messages;
        if (std::exchange(last_producer, message.id.ms) != message.id.ms) ++figures.producers;
        return true;
    });
    return figures;
}

Hash128 message_hash(std::string_view message) {
    return hash128(message, 0);
}

std::optional<ProducerRecord> producer_record(const StreamGroups& groups) {
    using namespace stream_producers_cc;
    const auto group = groups.find(kRecordGroup);
    if (!group) return std::nullopt;
    ProducerRecord record = partial_producer_record(*group);
    group->pending().walk({}, [&](const PendingEntry& message) {
        add_message(record, *group, message);
        return true;
    });
    return record;
}

ProducerRecord partial_producer_record(const StreamGroup& record, const std::set<StreamId>& messages) {
    using namespace stream_producers_cc;
    const StreamConsumer counts = counts_of(record);
    ProducerRecord part{settings_of(record), {}, counts.seen_ms, counts.active_ms};
    for (const StreamId id : messages)
        if (const auto message = record.pending().find(id)) add_message(part, record, *message);
    return part;
}

StreamProducers::StreamProducers(StreamGroups& groups, const std::function<ProducerSettings()>& usual,
                                 int64_t now_ms)
    : groups_(groups), group_(stream_producers_cc::take_record(groups)), now_ms_(now_ms) {
    if (group_.find_consumer(stream_producers_cc::kSettingsRow)) return;
    configure(usual());
    row(stream_producers_cc::kCountsRow);
}

/// A new row holds two zeros.
StreamConsumer StreamProducers::row(std::string name) {
    auto [consumer, is_new] = group_.consumer(names_.emplace_front(std::move(name)));
    consumer.name = names_.front();
    if (is_new) {
        consumer.seen_ms = consumer.active_ms = 0;
        group_.set_times(consumer);
    }
    return consumer;
}

void StreamProducers::set(StreamConsumer row, int64_t first, int64_t second) {
    row.seen_ms = first;
    row.active_ms = second;
    group_.set_times(row);
}

ProducerSettings StreamProducers::settings() const {
    return stream_producers_cc::settings_of(group_);
}

void StreamProducers::configure(const ProducerSettings& wanted) {
    if (wanted == settings()) return;
    set(row(stream_producers_cc::kSettingsRow), wanted.duration_s, wanted.max_messages);
    while (const auto message = group_.pending().last()) forget(*message);
}

std::optional<StreamId> StreamProducers::find(std::string_view producer, std::string_view message) const {
    using namespace stream_producers_cc;
    const auto sender = group_.find_consumer(producer_row(producer));
    const auto sent =
        sender ? group_.find_consumer(message_row(sender->number, message_hash(message))) : std::nullopt;
    if (!sent) return std::nullopt;
    const StreamId entry = entry_of(*sent);
    return time_of(entry) > latest_expired_ms(group_, now_ms_) ? std::optional(entry) : std::nullopt;
}

void StreamProducers::remember(std::string_view producer, std::string_view message, StreamId entry) {
    forget_some_expired();
    remember(producer, message_hash(message), entry);
}

void StreamProducers::apply(const ProducerRecord& change) {
    configure(change.settings);
    for (const ProducerRecord::Producer& producer : change.producers) {
        for (const ProducerRecord::Message& message : producer.messages) {
            forget_some_expired();
            remember(producer.name, message.hash, message.entry);
        }
    }
    set(row(stream_producers_cc::kCountsRow), change.added, change.duplicates);
}

void StreamProducers::load(const ProducerRecord& record) {
    using namespace stream_producers_cc;
    // Rows that come in the order of their names are appended. In any other order, each would move the
    // others.
    std::vector<std::string> rows;
    for (const ProducerRecord::Producer& producer : record.producers) {
        if (producer.messages.empty()) continue;
        const uint32_t number = row(producer_row(producer.name)).number;
        for (const ProducerRecord::Message& message : producer.messages)
            rows.push_back(message_row(number, message.hash));
    }
    std::ranges::sort(rows);
    for (std::string& name : rows) row(std::move(name));
    for (const ProducerRecord::Producer& producer : record.producers)
        for (const ProducerRecord::Message& message : producer.messages)
            remember(producer.name, message.hash, message.entry);
    set(row(kCountsRow), record.added, record.duplicates);
}

void StreamProducers::remember(std::string_view producer, Hash128 message, StreamId entry) {
    using namespace stream_producers_cc;
    if (const auto sender = group_.find_consumer(producer_row(producer))) {
        const auto expired = group_.find_consumer(message_row(sender->number, message));
        if (const auto pending = expired ? group_.pending().find(expired->oldest) : std::nullopt)
            forget(*pending);
        else if (sender->active_ms >= settings().max_messages)
            forget_oldest(*sender);
    }
    const StreamConsumer sender = row(producer_row(producer));
    set(sender, sender.seen_ms + 1, sender.active_ms + 1);
    const StreamConsumer sent = row(message_row(sender.number, message));
    set(sent, static_cast<int64_t>(entry.ms), static_cast<int64_t>(entry.sequence));
    group_.give({{sender.number, static_cast<uint64_t>(sender.seen_ms)}, time_of(entry), 1, sent.number});
    const StreamConsumer counts = row(kCountsRow);
    set(counts, counts.seen_ms + 1, counts.active_ms);
}

void StreamProducers::count_duplicate() {
    const StreamConsumer counts = row(stream_producers_cc::kCountsRow);
    set(counts, counts.seen_ms, counts.active_ms + 1);
}

/// A producer goes with its last message.
void StreamProducers::forget(const PendingEntry& message) {
    group_.acknowledge(message.id);
    group_.remove_consumer(std::string(group_.consumer_name(message.consumer)));
    const auto sender = group_.find_consumer(static_cast<uint32_t>(message.id.ms));
    if (!sender) return;
    const StreamConsumer producer = row(std::string(sender->name));
    if (producer.active_ms > 1)
        set(producer, producer.seen_ms, producer.active_ms - 1);
    else
        group_.remove_consumer(producer.name);
}

void StreamProducers::forget_some_expired() {
    const int64_t expired_ms = stream_producers_cc::latest_expired_ms(group_, now_ms_);
    std::vector<PendingEntry> expired;
    group_.index_by_time();
    group_.walk_by_time([&](const PendingEntry& message) {
        if (message.delivered_ms > expired_ms) return false;
        expired.push_back(message);
        return expired.size() < stream_producers_cc::kMaxExpiredAtOnce;
    });
    for (const PendingEntry& message : expired) forget(message);
}

void StreamProducers::forget_oldest(const StreamConsumer& producer) {
    std::optional<PendingEntry> oldest;
    group_.pending().walk({producer.number, 0}, [&](const PendingEntry& message) {
        oldest = message;
        return false;
    });
    if (oldest) forget(*oldest);
}

}  // namespace torc
