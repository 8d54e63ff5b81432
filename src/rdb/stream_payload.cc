#include "rdb/stream_payload.h"

#include <algorithm>
#include <forward_list>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "rdb/dump_payload.h"
#include "rdb/value_extent.h"
#include "resp/number.h"
#include "types/list/listpack.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_producers.h"

namespace torc {
namespace {

/// Redis begins a new listpack at these limits (stream-node-max-bytes, stream-node-max-entries).
constexpr size_t kStreamNodeBytes = 4096, kNodeEntries = 100;
constexpr int64_t kDeleted = 1, kSameFields = 2;
constexpr size_t kMaxNameBytes = 512 << 20;
/// Redis writes this for every stream that has never used IDMP.
constexpr ProducerSettings kUnusedProducers{100, 100};

using Words = std::vector<std::string_view>;

void append_payload_id(std::string& out, StreamId id) {
    append_length(out, id.ms);
    append_length(out, id.sequence);
}

/// Big-endian, so that ids sort as bytes do.
std::string raw_id(StreamId id) {
    std::string bytes(16, '\0');
    for (size_t i = 0; i < 8; ++i) {
        bytes[7 - i] = static_cast<char>(id.ms >> (8 * i));
        bytes[15 - i] = static_cast<char>(id.sequence >> (8 * i));
    }
    return bytes;
}

// ---- writing

void add_number(ListpackWriter& to, int64_t number) {
    char digits[kMaxIntegerChars];
    to.add({digits, format_integer(digits, number)});
}

bool have_same_fields(const Words& one, const Words& other) {
    if (one.size() != other.size()) return false;
    for (size_t i = 0; i < one.size(); i += 2)
        if (one[i] != other[i]) return false;
    return true;
}

/// `same` is true if the entry has the fields of the node's first entry.
void add_entry(ListpackWriter& to, StreamId id, StreamId first, const Words& words, bool same) {
    const size_t fields = words.size() / 2;
    add_number(to, same ? kSameFields : 0);
    add_number(to, static_cast<int64_t>(id.ms - first.ms));
    add_number(to, static_cast<int64_t>(id.sequence - first.sequence));
    if (!same) add_number(to, static_cast<int64_t>(fields));
    for (size_t i = 0; i < words.size(); ++i)
        if (!same || i % 2 == 1) to.add(words[i]);
    add_number(to, static_cast<int64_t>(3 + (same ? fields : 1 + words.size())));
}

/// Writes the entries from the cursor on that make one node. Its head has their number, so they are counted
/// first.
void append_node(std::string& out, StreamCursor& cursor, bool compress) {
    Words words;
    size_t count = 0, bytes = 0;
    for (StreamCursor ahead = cursor; !ahead.at_end() && count < kNodeEntries; ahead.next(), ++count) {
        ahead.read_words(words);
        for (const std::string_view word : words) bytes += word.size();
        if (count != 0 && bytes >= kStreamNodeBytes) break;
    }
    const StreamCursor first = cursor;
    const Words first_words = first.words();
    ListpackWriter node;
    add_number(node, static_cast<int64_t>(count));
    add_number(node, 0);
    add_number(node, static_cast<int64_t>(first_words.size() / 2));
    for (size_t i = 0; i < first_words.size(); i += 2) node.add(first_words[i]);
    add_number(node, 0);
    for (; count != 0; --count, cursor.next()) {
        cursor.read_words(words);
        add_entry(node, cursor.id(), first.id(), words, have_same_fields(words, first_words));
    }
    append_string(out, raw_id(first.id()), compress);
    append_string(out, node.finish(), compress);
}

void append_entries(std::string& out, const StreamValue& stream, bool compress) {
    std::string nodes;
    size_t count = 0;
    for (StreamCursor cursor = stream.first(); !cursor.at_end(); ++count)
        append_node(nodes, cursor, compress);
    append_length(out, count);
    out += nodes;
}

void append_group(std::string& out, const StreamGroup& group, bool compress) {
    append_string(out, group.name(), compress);
    append_payload_id(out, group.last_id);
    append_length(out, static_cast<uint64_t>(group.entries_read));
    append_length(out, group.pending().size());
    std::map<uint32_t, std::string> of_consumers;
    group.pending().walk({}, [&](const PendingEntry& entry) {
        const std::string id = raw_id(entry.id);
        of_consumers[entry.consumer] += id;
        out += id;
        append_le(out, entry.delivered_ms);
        append_length(out, entry.deliveries);
        return true;
    });
    append_length(out, group.consumer_count());
    group.walk_consumers([&](const StreamConsumer& consumer) {
        append_string(out, consumer.name, compress);
        append_le(out, consumer.seen_ms);
        append_length(out, consumer.pending);
        out += of_consumers[consumer.number];
    });
}

// ---- reading

StreamId read_payload_id(PayloadReader& in) {
    const uint64_t ms = in.length();
    return {ms, in.length()};
}

StreamId read_raw_id(PayloadReader& in) {
    const uint64_t ms = in.big(8);
    return {ms, in.big(8)};
}

/// Reads the elements of one listpack. After one failure, all later reads fail too.
class NodeReader {
  public:
    explicit NodeReader(std::string_view bytes) : in_(bytes) {}

    bool failed() const { return failed_ || in_.failed(); }
    std::optional<std::string> text() {
        const auto element = in_.next();
        return element ? std::optional(std::string(*element)) : std::nullopt;
    }
    /// Fails if the number is missing or above the limit.
    uint64_t count(uint64_t max) { return static_cast<uint64_t>(number(0, static_cast<int64_t>(max))); }
    int64_t number(int64_t min = INT64_MIN, int64_t max = INT64_MAX) {
        const auto element = in_.next();
        const auto value = element ? parse_integer(*element) : std::nullopt;
        if (value && *value >= min && *value <= max) return *value;
        failed_ = true;
        return 0;
    }
    std::vector<std::string> texts(uint64_t count) {
        std::vector<std::string> all;
        for (uint64_t i = 0; i < count && !failed(); ++i) {
            auto one = text();
            if (!one)
                failed_ = true;
            else
                all.push_back(std::move(*one));
        }
        return all;
    }

  private:
    ListpackReader in_;
    bool failed_ = false;
};

bool read_node(StreamId first, std::string_view bytes, StreamValue& stream) {
    NodeReader in(bytes);
    const uint64_t max = bytes.size();  // an element takes two bytes or more
    const uint64_t entries = in.count(max), deleted = in.count(max);
    const std::vector<std::string> names = in.texts(in.count(max));
    in.number(0, 0);
    for (uint64_t i = 0; i < entries + deleted && !in.failed(); ++i) {
        const int64_t flags = in.number(0, kDeleted | kSameFields);
        const StreamId id{first.ms + static_cast<uint64_t>(in.number()),
                          first.sequence + static_cast<uint64_t>(in.number())};
        std::vector<std::string> words;
        if ((flags & kSameFields) == 0) {
            words = in.texts(2 * in.count(max));
        } else {
            std::vector<std::string> values = in.texts(names.size());
            if (in.failed()) return false;
            for (size_t at = 0; at < names.size(); ++at) {
                words.push_back(names[at]);
                words.push_back(std::move(values[at]));
            }
        }
        in.number();
        if (in.failed() || words.empty()) return false;
        if ((flags & kDeleted) != 0) continue;
        if (id <= stream.last_id()) return false;
        const Words views(words.begin(), words.end());
        stream.append(id, views);
    }
    return !in.failed();
}

/// The payload lists the pending entries before the consumers that own them.
using Pending = std::map<StreamId, PendingEntry>;
constexpr uint32_t kNobody = std::numeric_limits<uint32_t>::max();

bool read_pending(PayloadReader& in, Pending& pending) {
    for (uint64_t left = in.length(); left > 0 && !in.failed(); --left) {
        PendingEntry entry{.id = read_raw_id(in), .consumer = kNobody};
        entry.delivered_ms = in.little<int64_t>();
        entry.deliveries = in.length();
        if (!pending.emplace(entry.id, entry).second) return false;
    }
    return !in.failed();
}

using NameList = std::forward_list<std::string>;

/// The delivery times of released entries record their order (commands/stream/released_entries.h).
bool read_owned(PayloadReader& in, uint64_t count, uint32_t consumer, Pending& pending,
                bool are_released = false) {
    for (uint64_t i = 0; i < count && !in.failed(); ++i) {
        const auto entry = pending.find(read_raw_id(in));
        if (entry == pending.end() || entry->second.consumer != kNobody) return false;
        entry->second.consumer = consumer;
        if (are_released) entry->second.delivered_ms = static_cast<int64_t>(i);
    }
    return !in.failed();
}

/// Each pending entry belongs to one consumer; what was given back (XNACK) to one without a name.
bool read_consumers(PayloadReader& in, PayloadType type, Pending& pending, StreamGroup& group,
                    NameList& names) {
    for (uint64_t left = in.length(); left > 0 && !in.failed(); --left) {
        auto name = in.string();
        if (!name || name->size() > kMaxNameBytes) return false;
        auto [consumer, is_new] = group.consumer(names.emplace_front(std::move(*name)));
        if (!is_new) return false;
        consumer.seen_ms = in.little<int64_t>();
        consumer.active_ms = type >= PayloadType::stream_of_7_2 ? in.little<int64_t>() : consumer.seen_ms;
        group.set_times(consumer);
        if (!read_owned(in, in.length(), consumer.number, pending)) return false;
    }
    const uint64_t given_back = type >= PayloadType::stream_of_8_8 ? in.length() : 0;
    if (given_back != 0 && !read_owned(in, given_back, group.consumer("").consumer.number, pending, true))
        return false;
    const auto is_nobodys = [](const auto& one) { return one.second.consumer == kNobody; };
    if (in.failed() || std::ranges::any_of(pending, is_nobodys)) return false;
    for (const auto& [id, entry] : pending) group.give(entry);
    return true;
}

bool read_stream_groups(PayloadReader& in, PayloadType type, StreamValue& stream) {
    std::map<std::string, std::string> saved;  // by name; putting them one by one would copy all each time
    for (uint64_t left = in.length(); left > 0 && !in.failed(); --left) {
        NameList names;  // the group views them
        Pending pending;
        const auto name = in.string();
        if (!name || saved.contains(*name)) return false;
        StreamGroup group(*name);
        group.last_id = read_payload_id(in);
        if (type != PayloadType::stream_of_5_0) group.entries_read = static_cast<int64_t>(in.length());
        if (!read_pending(in, pending) || !read_consumers(in, type, pending, group, names)) return false;
        group.save(saved[*name]);
    }
    std::string all;
    for (const auto& [name, bytes] : saved) all += bytes;
    stream.groups().replace(all);
    return !in.failed();
}

/// `has_hashes`: the message ids are hashes, as in Torc's extras.
std::optional<ProducerRecord> read_producer_record(PayloadReader& in, bool has_hashes) {
    const auto number = [&in](uint64_t min, uint64_t max) {
        return static_cast<int64_t>(std::clamp(in.length(), min, max));
    };
    ProducerRecord record;
    record.settings.duration_s = number(1, INT32_MAX);
    record.settings.max_messages = number(1, INT32_MAX);
    for (uint64_t producers = in.length(); producers > 0 && !in.failed(); --producers) {
        auto name = in.string();
        if (!name || name->size() > kMaxNameBytes) return std::nullopt;
        auto& messages =
            record.producers.emplace_back(ProducerRecord::Producer{std::move(*name), {}}).messages;
        for (uint64_t left = in.length(); left > 0 && !in.failed(); --left) {
            const auto id = in.string();
            if (!id || (has_hashes && id->size() != sizeof(Hash128))) return std::nullopt;
            const Hash128 hash =
                has_hashes ? Hash128{load_le<uint64_t>(id->data()), load_le<uint64_t>(id->data() + 8)}
                           : message_hash(*id);
            messages.push_back({hash, read_payload_id(in)});
        }
    }
    record.added = number(0, INT64_MAX / 2);
    record.duplicates = number(0, INT64_MAX / 2);
    return in.failed() ? std::nullopt : std::optional(std::move(record));
}

/// Returns an empty string if each consumer was last active when it was last seen, as a reader assumes.
std::string active_times(const StreamValue& stream) {
    std::string times;
    bool differ = false;
    for (const StreamGroup& group : client_groups(stream.groups())) {
        group.walk_consumers([&](const StreamConsumer& consumer) {
            differ |= consumer.active_ms != consumer.seen_ms;
            append_length(times, static_cast<uint64_t>(consumer.active_ms) + 1);
        });
    }
    return differ ? times : std::string();
}

bool read_active_times(PayloadReader& in, StreamValue& stream) {
    std::string all;
    for (StreamGroup& group : stream.groups().all()) {
        std::vector<StreamConsumer> consumers;
        group.walk_consumers([&](const StreamConsumer& consumer) { consumers.push_back(consumer); });
        for (StreamConsumer& consumer : consumers) {
            consumer.active_ms = static_cast<int64_t>(in.length() - 1);
            group.set_times(consumer);
        }
        group.save(all);
    }
    stream.groups().replace(all);
    return !in.failed() && in.at_end();
}

bool read_producers(PayloadReader& in, PayloadType type, StreamValue& stream) {
    const bool is_from_torc = type == PayloadType::stream_of_7_0 && !in.at_end();
    if (!is_from_torc && type < PayloadType::stream_of_8_6) return true;
    const auto record = read_producer_record(in, is_from_torc);
    if (!record || client_group_count(stream.groups()) != stream.groups().size()) return false;
    if (is_from_torc && !record->producers.empty() && record->producers.front().messages.empty()) {
        PayloadReader times(record->producers.front().name);
        const bool has_record = times.byte() != 0;
        if (!read_active_times(times, stream)) return false;
        if (!has_record) return true;
    }
    if (!is_from_torc && record->settings == kUnusedProducers && record->added == 0 &&
        record->producers.empty())
        return true;
    StreamProducers producers(stream.groups(), [&record] { return record->settings; }, 0);
    producers.load(*record);
    producers.put_back();
    return true;
}

}  // namespace

std::string_view stream_extras(std::string_view payload) {
    if (payload.size() <= kPayloadFooterBytes ||
        static_cast<PayloadType>(payload.front()) != PayloadType::stream_of_7_0)
        return {};
    PayloadReader in(payload.substr(1, payload.size() - 1 - kPayloadFooterBytes));
    return pass_value(in, static_cast<uint8_t>(payload.front())) ? in.take(in.left()) : std::string_view();
}

std::string dump_stream_with_extras(const StreamValue& stream, bool compress) {
    std::string payload = dump_stream(stream, compress);
    auto record = producer_record(stream.groups());
    if (const std::string times = active_times(stream); !times.empty()) {
        std::string name(1, record ? '\1' : '\0');
        if (!record) record = ProducerRecord{kUnusedProducers, {}, 0, 0};
        record->producers.insert(record->producers.begin(), ProducerRecord::Producer{name.append(times), {}});
    }
    if (!record) return payload;
    payload.resize(payload.size() - kPayloadFooterBytes);
    append_length(payload, static_cast<uint64_t>(record->settings.duration_s));
    append_length(payload, static_cast<uint64_t>(record->settings.max_messages));
    append_length(payload, record->producers.size());
    for (const ProducerRecord::Producer& producer : record->producers) {
        append_string(payload, producer.name, false);
        append_length(payload, producer.messages.size());
        for (const ProducerRecord::Message& message : producer.messages) {
            append_length(payload, sizeof message.hash);
            append_le(payload, message.hash.low);
            append_le(payload, message.hash.high);
            append_payload_id(payload, message.entry);
        }
    }
    append_length(payload, static_cast<uint64_t>(record->added));
    append_length(payload, static_cast<uint64_t>(record->duplicates));
    append_payload_footer(payload);
    return payload;
}

std::string dump_stream(const StreamValue& stream, bool compress) {
    std::string out(1, static_cast<char>(PayloadType::stream_of_7_0));
    append_entries(out, stream, compress);
    append_length(out, stream.size());
    append_payload_id(out, stream.last_id());
    append_payload_id(out, stream.size() == 0 ? StreamId() : stream.first().id());
    append_payload_id(out, stream.highest_deleted_id());
    append_length(out, stream.entries_added());
    const std::vector<StreamGroup> groups = client_groups(stream.groups());
    append_length(out, groups.size());
    for (const StreamGroup& group : groups) append_group(out, group, compress);
    append_payload_footer(out);
    return out;
}

bool read_stream(PayloadReader& in, PayloadType type, StreamValue& stream) {
    for (uint64_t nodes = in.length(); nodes > 0 && !in.failed(); --nodes) {
        const auto key = in.string();
        if (!key || key->size() != 16) return false;
        PayloadReader first(*key);
        const auto bytes = in.string();
        if (!bytes || !read_node(read_raw_id(first), *bytes, stream)) return false;
    }
    if (in.length() != stream.size()) return false;
    const StreamId last = read_payload_id(in);
    if (last < stream.last_id()) return false;
    stream.set_last_id(last);
    if (type != PayloadType::stream_of_5_0) {
        read_payload_id(in);  // the first id, which the entries imply
        stream.set_highest_deleted_id(read_payload_id(in));
        stream.set_entries_added(in.length());
    }
    if (in.failed() || !read_stream_groups(in, type, stream)) return false;
    return read_producers(in, type, stream) && in.at_end();
}

/// The record has two limits, the producers with their messages, and two counts.
bool pass_producers(PayloadReader& in) {
    in.length(), in.length();
    for (uint64_t producers = in.length(); producers > 0 && !in.failed(); --producers) {
        in.pass_string();
        for (uint64_t sent = in.length(); sent > 0 && !in.failed(); --sent)
            in.pass_string(), read_payload_id(in);
    }
    in.length(), in.length();
    return !in.failed();
}

}  // namespace torc
