#include "node/peers/cell_feed/batch_commands.h"

#include <fmt/format.h>

#include <bit>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/wire/cell_name.h"
#include "commands/stream/stream_state.h"
#include "node/local/psync/change_draft.h"
#include "repl/cell/cell_delta.h"
#include "repl/cell/group_edits.h"
#include "repl/collection/atom_codec.h"
#include "repl/paged/paged_cell.h"
#include "types/elements.h"
#include "types/list/list_value.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

/// Adds commands on one key to a draft of the replication stream.
class KeyCommands {
  public:
    using Words = std::initializer_list<std::string_view>;

    /// `name` is a cell name, and outlives this.
    KeyCommands(ChangeDraft& draft, const BatchTerms& terms, std::string_view name)
        : draft_(draft), dialect_(terms.dialect), shown_(terms.databases.key_of(name)) {}

    /// Adds `command`, the key, `words` and `more`, in this order.
    void add(Words command, Words words = {}, std::span<const std::string_view> more = {}) {
        begin(command, words);
        words_.insert(words_.end(), more.begin(), more.end());
        draft_.add(shown_.db, words_);
    }

    // These three work as those of ReplicaDialect.
    void add_for_torc(std::string_view command, std::span<const std::string> words) {
        begin({command}, {});
        words_.insert(words_.end(), words.begin(), words.end());
        dialect_.add_for_torc(draft_, shown_.db, words_);
    }
    void add_field_expiry(std::string_view command, Words words) {
        begin({command}, words);
        dialect_.add_field_expiry(draft_, shown_.db, words_);
    }
    void add_restore(int64_t expire_at_ms, std::string payload) {
        dialect_.add_restore(draft_, shown_.db, shown_.key, expire_at_ms, std::move(payload));
    }

  private:
    void begin(Words command, Words words) {
        words_ = command;
        words_.push_back(shown_.key);
        words_.insert(words_.end(), words);
    }

    ChangeDraft& draft_;
    ReplicaDialect dialect_;
    DatabaseKey shown_;
    std::vector<std::string_view> words_;
};

namespace batch_commands_cc {

// ---- streams and their consumer groups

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

/// Adds the commands that repeat `changes`, which have turned `before` into `after`. Returns false if a
/// change has no command. It reads pages of `after` only, and their exceptions pass through.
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

// ---- the other types

using Kind = ElementChange::Kind;
using Changes = std::span<const ElementChange>;

/// The changes of all deltas in order, if they lead from `base` to `head` without a gap.
std::optional<std::vector<ElementChange>> unbroken_changes(const CellView& base, std::string_view deltas,
                                                           const CellView& head) {
    std::vector<ElementChange> changes;
    uint64_t digest = base.digest();
    for (ByteReader all(deltas); !all.at_end();) {
        const auto delta = read_delta(all.text());
        if (!delta || delta->digest_before != digest) return std::nullopt;
        digest = delta->digest_after;
        ByteReader from(delta->changes);
        for (ElementChange change; read_change(from, change);) changes.push_back(change);
        if (!from.ok()) return std::nullopt;
    }
    if (digest != head.digest()) return std::nullopt;
    return changes;
}

void add_to_hash(const ElementChange& change, KeyCommands& out) {
    const std::string_view field = change.element.name;
    if (change.kind == Kind::erase) return out.add({"HDEL"}, {field});
    if (change.kind != Kind::expiry) out.add({"HSET"}, {field, change.element.value});
    if (const auto at_ms = static_cast<int64_t>(change.element.number); at_ms != kNoExpiry)
        out.add_field_expiry("HPEXPIREAT", {std::to_string(at_ms), "FIELDS", "1", field});
    else if (change.kind == Kind::expiry)
        out.add_field_expiry("HPERSIST", {"FIELDS", "1", field});
}

void add_to_zset(const ElementChange& change, KeyCommands& out) {
    if (change.kind == Kind::erase) return out.add({"ZREM"}, {change.element.name});
    out.add({"ZADD"}, {fmt::format("{}", std::bit_cast<double>(change.element.number)), change.element.name});
}

/// `marker` is no element of the list.
void erase_from_list(const ElementChange& run, uint64_t size, std::string_view marker, KeyCommands& out) {
    if (run.index == 0) return out.add({"LTRIM"}, {std::to_string(run.count), "-1"});
    if (run.index + run.count == size) return out.add({"LTRIM"}, {"0", std::to_string(run.index - 1)});
    for (uint64_t i = 0; i < run.count; ++i) out.add({"LSET"}, {std::to_string(run.index + i), marker});
    const bool is_near_tail = run.index > size / 2;
    out.add({"LREM"}, {fmt::format("{}{}", is_near_tail ? "-" : "", run.count), marker});
}

bool add_to_list(Changes changes, uint64_t size, std::string_view marker, KeyCommands& out) {
    for (size_t i = 0; i < changes.size(); ++i) {
        const ElementChange& change = changes[i];
        if (change.kind == Kind::insert) {
            if (change.index != 0 && change.index != size) return false;
            out.add({change.index == 0 ? "LPUSH" : "RPUSH"}, {change.element.value});
            ++size;
        } else if (change.count == 1 && i + 1 < changes.size() && changes[i + 1].kind == Kind::insert &&
                   changes[i + 1].index == change.index) {
            out.add({"LSET"}, {std::to_string(change.index), changes[++i].element.value});
        } else {
            erase_from_list(change, size, marker, out);
            size -= change.count;
        }
    }
    return true;
}

/// Throws ReadOnlyPages::Missing.
bool add_changes(const CellView& base, const CellView& head, Changes changes, PageSet& pages,
                 KeyCommands& out) {
    std::string base_scratch, head_scratch;
    // `pages` belong to the head. The sizes that are asked of the base stand in its record.
    const std::string_view before = base.value(base_scratch), after = head.value(head_scratch);
    switch (head.type()) {
        case ValueType::string:
            for (const ElementChange& change : changes)
                out.add({"SETRANGE"}, {std::to_string(change.index), change.element.value});
            return true;
        case ValueType::hash:
            for (const ElementChange& change : changes) add_to_hash(change, out);
            return true;
        case ValueType::set:
            for (const ElementChange& change : changes)
                out.add({change.kind == Kind::erase ? "SREM" : "SADD"}, {change.element.name});
            return true;
        case ValueType::zset:
            for (const ElementChange& change : changes) add_to_zset(change, out);
            return true;
        case ValueType::list:
            // The digest depends on the last write, so no earlier one could have stored it.
            return add_to_list(changes, ListValue(before, &pages).size(),
                               fmt::format("torc:removed:{:016x}", head.digest()), out);
        case ValueType::stream:
            return add_stream_commands(StreamValue(before, &pages), changes, StreamValue(after, &pages), out);
        default:
            return false;
    }
}

/// Restates the deltas of a value in pages (repl/cell/cell_delta.h) as commands of Redis 7.0, so that a large
/// value isn't sent whole for one element.
///
/// A delta names list elements and stream entries by their index, and Redis can't insert or delete by index.
/// These changes therefore have no commands: LINSERT, XDEL of any but the oldest entry, adding or removing a
/// consumer group, removing a consumer, and any change of a JSON document or a Bloom filter.
///
/// Adds the commands that turn `change.base` into `change.cell`. Returns false if there are none; the added
/// ones must then be dropped.
bool add_delta_commands(const ChangedCell& change, KeyCommands& out) {
    if (change.base.empty() || !change.pages) return false;
    const CellView base = CellView::of_valid(change.base), head = CellView::of_valid(change.cell);
    const auto changes = unbroken_changes(base, change.deltas, head);
    if (!changes) return false;
    const std::unique_ptr<ReadOnlyPages> all = change.pages->pages();
    CellPages pages(*all);
    try {
        if (!add_changes(base, head, *changes, pages.elements, out)) return false;
    } catch (const ReadOnlyPages::Missing&) {
        return false;
    }
    // An unchanged expiry is sent too, since Redis drops it with a collection that is empty for a moment.
    if (head.key_expire_at_ms() != kNoExpiry)
        out.add({"PEXPIREAT"}, {std::to_string(head.key_expire_at_ms())});
    else if (base.key_expire_at_ms() != kNoExpiry)
        out.add({"PERSIST"});
    return true;
}

}  // namespace batch_commands_cc

/// Returns false if a page can't be read.
bool add_whole_cell(const ChangedCell& change, KeyCommands out) {
    const CellView cell = change.cell.empty() ? CellView() : CellView::of_valid(change.cell);
    const bool expires = cell.key_expire_at_ms() != kNoExpiry;
    const std::string at_ms = expires ? std::to_string(cell.key_expire_at_ms()) : "0";
    if (!cell.exists()) {
        out.add({"DEL"});
    } else if (cell.type() != ValueType::string || change.pages) {
        auto dumped = dump_cell(cell, change.pages, /*compress=*/false);
        if (!dumped) return false;
        out.add_restore(cell.key_expire_at_ms(), std::move(dumped->payload));
    } else if (std::string scratch; expires) {
        out.add({"SET"}, {cell.value(scratch), "PXAT", at_ms});
    } else {
        out.add({"SET"}, {cell.value(scratch)});
    }
    return true;
}

bool add_as_deltas(std::string_view name, const ChangedCell& change, const BatchTerms& terms,
                   ChangeDraft& draft) {
    ChangeDraft attempt;
    KeyCommands out(attempt, terms, name);
    if (!batch_commands_cc::add_delta_commands(change, out)) return false;
    draft.add(attempt);
    return true;
}

void add_swaps(DatabaseNumbers present, const DatabaseNumbers& next, ChangeDraft& draft) {
    for (DbId db = 0; present != next; ++db) {
        const DbId other = present.shown(next.stored(db));
        if (other == db) continue;
        draft.add(0, {"SWAPDB", std::to_string(db), std::to_string(other)});
        present.exchange(db, other);
    }
}

}  // namespace

BatchCommands commands_of_batch(const ChangeBatch& batch, const BatchTerms& terms, const Clock& clock) {
    BatchCommands result;
    for (const ChangeJournal::Shard& shard : batch.shards()) {
        for (const auto& [name, change] : shard.cells) {
            if (terms.rules.is_misplaced(name)) continue;  // the tombstone of a key that has moved
            if (terms.uses_deltas && add_as_deltas(name, change, terms, result.draft)) continue;
            const int64_t start_ns = change.pages ? clock.monotonic_ns() : 0;
            if (!add_whole_cell(change, KeyCommands(result.draft, terms, name))) {
                result.damaged_key = name;
                return result;
            }
            if (change.pages) result.large_values_ns += clock.monotonic_ns() - start_ns;
        }
    }
    add_swaps(terms.databases, terms.next_databases, result.draft);
    return result;
}

}  // namespace torc
