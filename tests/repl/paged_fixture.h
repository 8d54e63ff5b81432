// Cells in pages, and random writes to collections of every type.
#pragma once

#include <functional>

#include "base/random/rng.h"
#include "repl/collection/collection_parts.h"
#include "repl/paged/paged_cell.h"
#include "tests/repl/cell_fixture.h"
#include "tests/types/map_pages.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/list/list_value.h"
#include "types/stream/stream_value.h"
#include "types/zset/zset_value.h"

namespace torc::paged_test {

/// What a command does: the next record. The pages are null for a whole one.
using Command = std::function<std::string(std::string_view record, PageSet* pages)>;

struct PagedCopy {
    explicit PagedCopy(const std::string& whole) {
        EXPECT_TRUE(move_to_pages(head, "key", whole, pages));
        pages.commit();
    }
    std::string whole() { return whole_cell(head, pages).value(); }
    /// Takes the result of a join, and returns it whole.
    std::string become(const std::string& cell) {
        head = cell;
        pages.commit();
        return is_paged_cell(head) ? whole() : head;
    }

    /// Returns the delta.
    std::string write(WriteStamp stamp, const Command& command) {
        const CellView view = view_of(head);
        CellPages shares(pages);
        DeltaRecorder recorder;
        // Replicas take both forms.
        recorder.uses_all_kinds = ++writes % 2 == 0 || stamp.intent.kind == Intent::set_expiry;
        shares.elements.journal = &recorder;
        const std::string record = command(*view.plain_value(), &shares.elements);
        if (is_increment(stamp.intent.kind)) recorder.mark_increment();
        if (view.type() == ValueType::stream)
            recorder.compare_streams(StreamValue(*view.plain_value(), &shares.elements),
                                     StreamValue(record, &shares.elements));
        std::string next, delta;
        write_delta(delta,
                    write_paged(next, view, shares, {stamp, record, kNoExpiry, recorder.changes()}).value());
        head = next;
        logged = pages.changed_bytes() + head.size();
        pages.commit();
        return delta;
    }
    /// As a node does: again, when a page was cold.
    bool take(std::string_view bytes) {
        const auto delta = read_delta(bytes);
        if (!delta || fit_of(*delta, view_of(head)) != DeltaFit::next) return false;
        for (std::string next;; pages.fetch()) {
            try {
                if (!apply_deltas(next, view_of(head), pages, {&*delta, 1})) break;
                head = next;
                pages.commit();
                return true;
            } catch (const MapPages::Missing&) {
                continue;
            }
        }
        pages.fetch();
        return false;
    }

    MapPages pages;
    std::string head;
    size_t logged = 0;  // by the last write
    size_t writes = 0;
};

/// A Command that makes a list grow into pages within a few calls.
inline std::string push_long_element(std::string_view record, PageSet* pages) {
    ListValue list(record, pages);
    list.push_back(std::string(600, 'x'));
    return std::string(list.bytes());
}

/// A change by chance that never stores what is there already, and never empties the collection.
struct Step {
    Step(ValueType of, Rng& rng, uint64_t count)
        : type(of),
          dice(rng.below(4)),
          pick(rng.next()),
          fresh(count),
          name("name" + std::to_string(pick % 60)) {}

    WriteStamp stamp(ActorId actor) const {
        const Intent other = sets_expiry() ? Intent::set_expiry : Intent::store;
        return {.actor = actor,
                .stamp = fresh,
                .intent = {increments() ? Intent::increment : other, name},
                .may_name_places = true};
    }
    bool sets_expiry() const { return dice == 2 && type == ValueType::hash; }
    bool increments() const { return dice == 1 && (type == ValueType::hash || type == ValueType::zset); }
    bool erases(size_t size) const { return dice == 0 && size > 1; }

    void change(HashValue& hash) const {
        if (erases(hash.size())) return (void)hash.erase(name);
        const auto field = hash.find(name);
        if (field && sets_expiry()) return hash.set_expiry(name, static_cast<int64_t>(fresh));
        if (!field || !increments()) return (void)hash.put(name, std::to_string(fresh * 1000));
        hash.put(name, std::to_string(std::stoull(std::string(field->value)) + 1), field->expire_at_ms);
    }
    void change(SetValue& set) const { erases(set.size()) ? set.erase(name) : set.add(name, {}); }
    void change(ZsetValue& zset) const {
        if (erases(zset.size())) return zset.erase_ranks(0, 1);
        zset.put(name, increments() ? zset.score(name).value_or(0) + 1 : static_cast<double>(fresh * 1000));
    }
    void change(ListValue& list) const {
        if (erases(list.size())) return list.erase(pick % list.size());
        const size_t near_front = std::min<size_t>(1 + pick % 3, list.size());  // where places soon run out
        const size_t inside = pick % 4 == 0 ? pick % (list.size() + 1) : near_front;
        list.insert(dice == 1 ? inside : (dice % 2) * list.size(), std::to_string(fresh));
    }
    void change(StreamValue& stream) const {
        if (erases(stream.size())) return stream.erase_oldest(1);
        if (dice != 1) return stream.append({fresh, 0}, std::array<std::string_view, 2>{"field", "value"});
        StreamGroup group = stream.groups().find("group").value_or(StreamGroup("group"));
        group.last_id = stream.last_id();
        group.entries_read = static_cast<int64_t>(fresh);
        stream.groups().put(group);
        group = *stream.groups().find("group");  // one that is taken out tells the journal
        change_pending(group);
        stream.groups().put(group);
    }
    /// So many that they move into pages and out again.
    void change_pending(StreamGroup& group) const {
        const std::string_view consumer = pick % 2 == 0 ? "even" : "odd";
        if (pick % 5 == 0) return (void)group.remove_consumer(consumer);
        for (uint64_t i = 0; i < 25; ++i)
            group.give({{1, pick % 101 + i}, 0, fresh, group.consumer(consumer).consumer.number});
        group.acknowledge({1, pick % 103});
    }
    std::string operator()(std::string_view record, PageSet* pages) const {
        const auto changed = [this](auto value) {
            change(value);
            return std::string(value.bytes());
        };
        if (type == ValueType::hash) return changed(HashValue(record, 0, pages));
        if (type == ValueType::set) return changed(SetValue(record, pages));
        if (type == ValueType::zset) return changed(ZsetValue(record, pages));
        return type == ValueType::list ? changed(ListValue(record, pages))
                                       : changed(StreamValue(record, pages));
    }

    ValueType type;
    uint64_t dice, pick, fresh;
    std::string name;
};

inline std::string written_whole(const std::string& cell, ActorId actor, const Step& step) {
    std::string out;
    write_record(out, cell, step.stamp(actor), step.type,
                 step(cell.empty() ? "" : *view_of(cell).plain_value(), nullptr), kNoExpiry);
    return out;
}

inline std::vector<std::string> contents(const std::string& cell) {
    const CellView view = view_of(cell);
    const Elements elements(view.type(), *view.plain_value());
    std::vector<std::string> all;
    for (const Element& element : elements.all())
        all.push_back(fmt::format("{} {} {}", element.name, element.value, element.number));
    if (view.type() != ValueType::list) std::ranges::sort(all);
    return all;
}

inline void expect_same(const std::string& cell, const std::string& expected) {
    const CellView view = view_of(cell);
    EXPECT_TRUE(view.is_sound());
    EXPECT_EQ(view.digest(), view_of(expected).digest());
    EXPECT_EQ(has_own_flag(cell), has_own_flag(expected));
    ASSERT_EQ(view.type(), view_of(expected).type());
    if (view.type() == ValueType::string) return;
    EXPECT_EQ(contents(cell), contents(expected));
}

class PagedFixture : public testing::TestWithParam<ValueType> {
  protected:
    Step step() { return {GetParam(), rng_, ++clock_}; }
    std::string grown(std::string cell, ActorId actor, int steps) {
        for (int i = 0; i < steps; ++i) {
            const Step next = step();
            cell = written_whole(cell, actor, next);
        }
        return cell;
    }

    Rng rng_{7};
    Stamp clock_ = 1000;
};

inline auto all_types() {
    return testing::Values(ValueType::list, ValueType::hash, ValueType::set, ValueType::zset,
                           ValueType::stream);
}

}  // namespace torc::paged_test
