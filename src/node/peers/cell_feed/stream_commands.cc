#include "node/peers/cell_feed/stream_commands.h"

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "commands/stream/stream_state.h"
#include "repl/cell/group_edits.h"
#include "repl/collection/atom_codec.h"
#include "types/elements.h"

namespace torc {
namespace {

/// Edits name a consumer by its number. While none is removed, the final groups tell its name.
class GroupEditCommands final : public GroupJournal {
  public:
    GroupEditCommands(const StreamValue& after, KeyCommands& out) : after_(after), out_(out) {}

    /// Adds what only Torc replicas keep. Returns false if some edit had no command.
    bool finish() {
        for (const auto& [group, number] : touched_)
            if (const auto consumer = find(group, number)) add_state(consumer_state(group, *consumer));
        if (producers_) add_state(producers_state(partial_producer_record(*producers_, messages_)));
        return is_complete_;
    }

    void may_change(const StreamGroups& /*groups*/) override {}
    void erase_group(std::string_view /*group*/) override { is_complete_ = false; }

    /// A replica forgets the old messages of producers by itself.
    void erase_consumer(std::string_view group, uint32_t /*number*/) override {
        is_complete_ &= is_producer_record(group);
    }

    void set_times(std::string_view group, const StreamConsumer& consumer) override {
        if (!is_producer_record(group)) {
            touched_.emplace(group, consumer.number);
            return;
        }
        if (!producers_) producers_ = after_.groups().find(group);
        const auto row = find(group, consumer.number);
        if (row && is_settings_row(*row)) is_complete_ = false;  // new settings drop all messages
    }

    void put_group(std::string_view group, StreamId last_id, int64_t entries_read) override {
        if (is_producer_record(group)) return;
        out_.add({"XGROUP", "SETID"}, {group, last_id.text(), "ENTRIESREAD", std::to_string(entries_read)});
    }

    void add_consumer(std::string_view group, std::string_view name, uint32_t number) override {
        if (is_producer_record(group)) return;
        out_.add({"XGROUP", "CREATECONSUMER"}, {group, name});
        touched_.emplace(group, number);
    }

    void acknowledge(std::string_view group, StreamId id) override {
        if (!is_producer_record(group)) out_.add({"XACK"}, {group, id.text()});
    }

    void give(std::string_view group, const PendingEntry& entry) override {
        if (is_producer_record(group)) {
            messages_.insert(entry.id);
            return;
        }
        const auto consumer = find(group, entry.consumer);
        is_complete_ &= consumer.has_value();
        if (!consumer) return;
        out_.add({"XCLAIM"},
                 {group, consumer->name, "0", entry.id.text(), "TIME", std::to_string(entry.delivered_ms),
                  "RETRYCOUNT", std::to_string(entry.deliveries), "FORCE", "JUSTID"});
        // XNACK also releases deleted entries, which XCLAIM drops.
        if (consumer->name.empty()) add_state(pending_state(group, "", entry));
        touched_.emplace(group, entry.consumer);
    }

  private:
    std::optional<StreamConsumer> find(std::string_view group, uint32_t number) {
        if (!last_ || last_->name() != group) last_ = after_.groups().find(group);
        return last_ ? last_->find_consumer(number) : std::nullopt;
    }

    void add_state(const StreamState& part) { out_.add_for_torc(kStreamStateCommand, part); }

    const StreamValue& after_;
    KeyCommands& out_;
    std::optional<StreamGroup> last_;
    std::set<std::pair<std::string, uint32_t>> touched_;  // consumers, by group and number
    std::optional<StreamGroup> producers_;                // the record of producers, if it has changed
    std::set<StreamId> messages_;                         // the pending ids of its new messages
    bool is_complete_ = true;
};

/// Follows the counters that the replica's stream has, and sets them where a command leaves them different.
class StreamCounters {
  public:
    explicit StreamCounters(const StreamValue& before) { set_counters(replica_, counters_of(before)); }

    void note_added(StreamId id) {
        replica_.set_last_id(id);
        replica_.set_entries_added(replica_.entries_added() + 1);
    }
    bool set(std::string_view counters, KeyCommands& out) {
        if (counters == counters_of(replica_)) return true;
        if (!set_counters(replica_, counters)) return false;
        out.add({"XSETID"},
                {replica_.last_id().text(), "ENTRIESADDED", std::to_string(replica_.entries_added()),
                 "MAXDELETEDID", replica_.highest_deleted_id().text()});
        return true;
    }

  private:
    StreamValue replica_;  // has no entries
};

}  // namespace

bool add_stream_commands(const StreamValue& before, std::span<const ElementChange> changes,
                         const StreamValue& after, KeyCommands& out) {
    // An edit doesn't tell whether its group is new.
    if (before.groups().size() != after.groups().size()) return false;
    GroupEditCommands groups(after, out);
    StreamCounters counters(before);
    uint64_t size = before.size();
    for (const ElementChange& change : changes) {
        using Kind = ElementChange::Kind;
        if (change.kind == Kind::insert) {
            const auto id = entry_id(change.element);
            const auto words = words_of_entry(change.element);
            if (!id || !words) return false;
            out.add({"XADD"}, {id->text()}, *words);
            counters.note_added(*id);
            ++size;
        } else if (change.kind == Kind::erase_run && change.index == 0) {
            size -= change.count;
            out.add({"XTRIM"}, {"MAXLEN", std::to_string(size)});
        } else if (change.kind == Kind::put) {
            if (!counters.set(change.element.value, out)) return false;
        } else if (change.kind != Kind::group_edits || !read_group_edits(change.element.value, groups)) {
            return false;
        }
    }
    return groups.finish();
}

}  // namespace torc
