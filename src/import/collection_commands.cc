#include "import/collection_commands.h"

#include <fmt/format.h>

#include <deque>
#include <set>
#include <span>
#include <string>

#include "rdb/stream_payload.h"
#include "types/stream/stream_producers.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

/// No shorter payload unpacks to more than a cluster takes at once.
constexpr size_t kMinLargePayload = 128 << 10;
constexpr size_t kMaxRestoredGroupBytes = 4 << 20;

/// In the order of their hashes, the first elements would all meet in a few huge pages of the target. In a
/// random order, each would need a page from its disk. So they are taken from this many ranges in turn.
constexpr size_t kHashTableStripes = 1024;

/// Calls visit(index) once for each index below `count`. `stripes` is a power of two.
template <class Visit>
void visit_in_stripes(size_t count, size_t stripes, const Visit& visit) {
    constexpr size_t kStride = 633;  // odd, and the golden section of kHashTableStripes
    const size_t length = (count + stripes - 1) / stripes;
    for (size_t step = 0; step < length * stripes; ++step)
        if (const size_t index = step * kStride % stripes * length + step / stripes; index < count)
            visit(index);
}

class CollectionSender {
  public:
    CollectionSender(const CommandSink& sink, std::string_view key) : sink_(sink), key_(key) {}

    void send(const std::vector<std::string_view>& words) {
        if (outcome) outcome = sink_(words);
    }

    void send_elements(std::string_view command, const RestoredValue& value) {
        constexpr size_t kMaxWords = 1000, kMaxWordBytes = 256 << 10;
        const size_t per_element = value.type == ValueType::hash ? 2 : 1;
        const size_t count = value.elements.size() / per_element;
        std::vector<std::string_view> words = {command, key_};
        std::deque<std::string> scores;
        size_t bytes = 0, added = 0;
        visit_in_stripes(count, value.is_hash_table ? kHashTableStripes : 1, [&](size_t index) {
            if (!value.scores.empty())
                words.emplace_back(scores.emplace_back(fmt::to_string(value.scores[index])));
            for (size_t i = 0; i < per_element; ++i)
                bytes += words.emplace_back(value.elements[index * per_element + i]).size();
            if (++added < count && words.size() < kMaxWords && bytes < kMaxWordBytes) return;
            send(words);
            words.resize(2);
            scores.clear();
            bytes = 0;
        });
        for (size_t field = 0; field < value.fields_expire_at.size(); ++field)
            if (const int64_t at_ms = value.fields_expire_at[field]; at_ms != kNoExpiry)
                send({"HPEXPIREAT", key_, std::to_string(at_ms), "FIELDS", "1", value.elements[2 * field]});
    }

    void send_stream(const StreamValue& stream, bool may_set_state) {
        const std::vector<StreamGroup> groups = client_groups(stream.groups());
        size_t bytes = 0;
        for (const StreamGroup& group : groups) bytes += group.whole_size();
        const bool restores_groups = bytes <= kMaxRestoredGroupBytes;
        restore_without_entries(stream, restores_groups);
        send_entries(stream, restores_groups ? std::span<const StreamGroup>() : groups);
        if (!restores_groups && may_set_state)
            for (const StreamGroup& group : groups) send_consumer_times(group);
        // Redis 8 limits this count to the entries that have been added, so it comes last.
        for (const StreamGroup& group : groups)
            send({"XGROUP", "SETID", key_, group.name(), group.last_id.text(), "ENTRIESREAD",
                  std::to_string(group.entries_read)});
    }

    Result<void> outcome;

  private:
    /// No command of Redis but RESTORE sets the record of producers or the consumers' times.
    void restore_without_entries(const StreamValue& stream, bool with_groups) {
        std::string saved;
        for (StreamGroup& group : stream.groups().all()) {
            group.last_id = {};
            group.entries_read = StreamGroup::kUnknown;
            if (with_groups || is_producer_record(group.name()))
                group.save(saved, StreamGroup::Pending::in_record);
        }
        if (saved.empty()) return;
        StreamValue empty;
        empty.groups().replace(saved);
        send({"RESTORE", key_, "0", dump_stream_with_extras(empty, false)});
    }

    /// Builds `groups` too, by commands.
    void send_entries(const StreamValue& stream, std::span<const StreamGroup> groups) {
        // XCLAIM needs the entry, so a deleted one that is still pending is added for a moment.
        std::set<StreamId> deleted;
        for (const StreamGroup& group : groups)
            group.pending().walk({}, [&](const PendingEntry& entry) {
                deleted.insert(entry.id);
                return true;
            });
        auto pending = deleted.begin();
        for (StreamCursor entry = stream.first();; entry.next()) {
            for (; pending != deleted.end() && (entry.at_end() || *pending < entry.id()); ++pending)
                send({"XADD", key_, pending->text(), "", ""});
            if (entry.at_end()) break;
            if (pending != deleted.end() && *pending == entry.id()) pending = deleted.erase(pending);
            const std::string id = entry.id().text();
            std::vector<std::string_view> words = entry.words();
            words.insert(words.begin(), {"XADD", key_, id});
            send(words);
        }
        for (const StreamGroup& group : groups) send_group(group);
        // Trimming doesn't raise the highest deleted id, which XSETID can't take back to 0.
        send({"XTRIM", key_, "MINID",
              (stream.size() == 0 ? StreamId::highest() : stream.first().id()).text()});
        for (const StreamId id : deleted) send({"XDEL", key_, id.text()});
        send({"XSETID", key_, stream.last_id().text(), "ENTRIESADDED", std::to_string(stream.entries_added()),
              "MAXDELETEDID", stream.highest_deleted_id().text()});
    }

    void send_group(const StreamGroup& group) {
        send({"XGROUP", "CREATE", key_, group.name(), "0", "MKSTREAM"});
        group.walk_consumers([&](const StreamConsumer& consumer) {
            // The owner of released entries stays hidden if XCLAIM creates it.
            if (consumer.name.empty() && consumer.seen_ms == 0) return;
            send({"XGROUP", "CREATECONSUMER", key_, group.name(), consumer.name});
        });
        group.pending().walk({}, [&](const PendingEntry& entry) {
            send({"XCLAIM", key_, group.name(), group.consumer_name(entry.consumer), "0", entry.id.text(),
                  "TIME", std::to_string(entry.delivered_ms), "RETRYCOUNT", std::to_string(entry.deliveries),
                  "FORCE", "JUSTID"});
            return true;
        });
    }

    void send_consumer_times(const StreamGroup& group) {
        group.walk_consumers([&](const StreamConsumer& consumer) {
            send({"TORC.XSTATE", key_, "CONSUMER", group.name(), consumer.name,
                  std::to_string(consumer.seen_ms), std::to_string(consumer.active_ms)});
        });
    }

    const CommandSink& sink_;
    std::string_view key_;
};

/// The probe names the key, because during an upgrade it depends on the key's coordinator.
bool has_stream_state_command(const CommandSink& run, std::string_view key) {
    const Result<void> probed = run({"TORC.XSTATE", key, "", ""});
    return !probed && probed.error().message.contains("ERR syntax error");
}

}  // namespace

std::optional<LargeCollection> large_collection_in(std::string_view payload, std::string_view key,
                                                   const CommandSink& run) {
    constexpr size_t kMinBytes = 1 << 20, kBytesPerElement = 32;
    if (payload.size() < kMinLargePayload) return std::nullopt;
    auto value = read_payload(payload);
    if (!value || value->type == ValueType::string || is_module_type(value->type)) return std::nullopt;
    size_t bytes = value->bytes.size();
    for (const std::string& element : value->elements) bytes += element.size() + kBytesPerElement;
    if (bytes < kMinBytes) return std::nullopt;
    const bool may_set_state = value->type == ValueType::stream && has_stream_state_command(run, key);
    return LargeCollection{*std::move(value), may_set_state};
}

std::optional<LargeCollection> large_collection_for(CommandPipe& server, std::string_view key,
                                                    std::string_view payload) {
    // If the connection is lost, the next command reports that.
    if (payload.size() < kMinLargePayload || !is_cluster_info(server.ask({"INFO", "cluster"}).value_or("")))
        return std::nullopt;
    return large_collection_in(payload, key, [&](const auto& words) -> Result<void> {
        const std::string reply = server.ask(words).value_or("");
        if (reply.starts_with('-')) return fail(ErrorKind::refused, reply);
        return {};
    });
}

Result<void> send_collection(const CommandSink& sink, std::string_view key, const LargeCollection& value,
                             int64_t expire_at_ms) {
    CollectionSender sender(sink, key);
    sender.send({"DEL", key});
    if (value.type == ValueType::list) sender.send_elements("RPUSH", value);
    if (value.type == ValueType::hash) sender.send_elements("HSET", value);
    if (value.type == ValueType::set) sender.send_elements("SADD", value);
    if (value.type == ValueType::zset) sender.send_elements("ZADD", value);
    if (value.type == ValueType::stream)
        sender.send_stream(StreamValue(value.bytes), value.may_set_stream_state);
    if (expire_at_ms != kNoExpiry) sender.send({"PEXPIREAT", key, std::to_string(expire_at_ms)});
    return sender.outcome;
}

}  // namespace torc
