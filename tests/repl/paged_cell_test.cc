// Cells in pages beside whole ones: the same writes come to the same digests, by commands and by deltas.
#include "repl/paged_cell.h"

#include <functional>

#include "base/rng.h"
#include "repl/collection_parts.h"
#include "tests/repl/cell_fixture.h"
#include "tests/types/map_pages.h"
#include "types/hash_value.h"
#include "types/large_string.h"
#include "types/list_value.h"
#include "types/set_value.h"
#include "types/stream_value.h"
#include "types/zset_value.h"

namespace torc {
namespace {

/// What a command does: the next record. The pages are null for a whole one.
using Command = std::function<std::string(std::string_view record, PageSet* pages)>;

struct PagedCopy {
    explicit PagedCopy(const std::string& whole) {
        EXPECT_TRUE(move_to_pages(head, "key", whole, pages));
        pages.commit();
    }
    std::string whole() { return whole_cell(head, pages).value(); }

    /// Returns the delta.
    std::string write(WriteStamp stamp, const Command& command, bool increments = false) {
        const CellView view = view_of(head);
        CellPages shares(pages);
        DeltaRecorder recorder;
        shares.elements.journal = &recorder;
        const std::string record = command(*view.plain_value(), &shares.elements);
        if (increments) recorder.mark_increment();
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
                if (!apply_delta(next, view_of(head), pages, *delta)) break;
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
};

/// A change by chance that never stores what is there already, and never empties the collection.
struct Step {
    Step(ValueType of, Rng& rng, uint64_t count)
        : type(of), dice(rng.below(4)), pick(rng.next()), fresh(count) {}

    std::string name() const { return "name" + std::to_string(pick % 60); }
    bool increments() const { return dice == 1 && (type == ValueType::hash || type == ValueType::zset); }
    bool erases(size_t size) const { return dice == 0 && size > 1; }

    void change(HashValue& hash) const {
        if (erases(hash.size())) return (void)hash.erase(name());
        const uint64_t before =
            std::stoull(std::string(hash.find(name()).value_or(HashField{{}, "0"}).value));
        hash.put(name(), std::to_string(increments() ? before + 1 : fresh * 1000));
    }
    void change(SetValue& set) const { erases(set.size()) ? set.erase(name()) : set.add(name(), {}); }
    void change(ZsetValue& zset) const {
        if (erases(zset.size())) return zset.erase_ranks(0, 1);
        zset.put(name(),
                 increments() ? zset.score(name()).value_or(0) + 1 : static_cast<double>(fresh * 1000));
    }
    void change(ListValue& list) const {
        if (erases(list.size())) return list.erase(pick % list.size());
        list.insert(dice == 1 ? pick % (list.size() + 1) : (dice % 2) * list.size(), std::to_string(fresh));
    }
    void change(StreamValue& stream) const {
        if (erases(stream.size())) return stream.erase_oldest(1);
        if (dice != 1) return stream.append({fresh, 0}, std::array<std::string_view, 2>{"field", "value"});
        StreamGroup group = stream.groups().find("group").value_or(StreamGroup("group"));
        group.last_id = stream.last_id();
        group.entries_read = static_cast<int64_t>(fresh);
        stream.groups().put(group);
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
};

std::string written_whole(const std::string& cell, WriteStamp stamp, const Step& step) {
    std::string out;
    const std::string name = step.name();
    write_record(out, cell, stamp, step.type, step(cell.empty() ? "" : *view_of(cell).plain_value(), nullptr),
                 kNoExpiry, step.increments() ? Incremented(name) : std::nullopt);
    return out;
}

std::vector<std::string> contents(const std::string& cell) {
    const CellView view = view_of(cell);
    const Elements elements(view.type(), *view.plain_value());
    std::vector<std::string> all;
    for (const Element& element : elements.all())
        all.push_back(fmt::format("{} {} {}", element.name, element.value, element.number));
    if (view.type() != ValueType::list) std::ranges::sort(all);
    return all;
}

class PagedCells : public testing::TestWithParam<ValueType> {
  protected:
    Step step() { return {GetParam(), rng_, ++clock_}; }
    std::string grown(std::string cell, ActorId actor, int steps) {
        for (int i = 0; i < steps; ++i) {
            const Step next = step();
            cell = written_whole(cell, {actor, clock_}, next);
        }
        return cell;
    }

    Rng rng_{7};
    Stamp clock_ = 1000;
};

TEST_P(PagedCells, WritesAndTheirDeltasComeToWhatAWholeCellDoes) {
    std::string whole = grown("", 1, 50);
    for (int round = 0; round < 30; ++round) {
        const std::string racing = grown(whole, 4 + rng_.below(2), 15);
        PagedCopy writer(whole), replica(whole);
        for (int i = 0; i < 15; ++i) {
            const Step next = step();
            const WriteStamp stamp{1 + static_cast<ActorId>(round % 3), clock_};
            whole = written_whole(whole, stamp, next);
            const std::string delta = writer.write(stamp, next, next.increments());
            ASSERT_EQ(view_of(writer.head).digest(), view_of(whole).digest()) << round << " " << i;
            replica.pages.cool_some(rng_);
            ASSERT_TRUE(replica.take(delta));
            EXPECT_EQ(fit_of(*read_delta(delta), view_of(replica.head)), DeltaFit::known);
            EXPECT_EQ(fit_of(*read_delta(delta), view_of(racing)), DeltaFit::unlike);
        }
        replica.pages.warm();
        const std::string made = replica.whole();
        ASSERT_TRUE(view_of(made).is_sound());
        ASSERT_EQ(contents(made), contents(whole));
        ASSERT_EQ(contents(merged(made, racing)), contents(merged(whole, racing)));
        whole = merged(made, racing);
    }
}

TEST_P(PagedCells, ASpoiledDeltaIsRefusedOrLeavesASoundCell) {
    PagedCopy writer(grown("", 1, 30));
    for (int i = 0; i < 8; ++i) {
        const PagedCopy before = writer;
        const Step next = step();
        const std::string delta = writer.write({2, clock_}, next, next.increments());
        for (size_t at = 0; at < delta.size(); ++at) {
            std::string flipped = delta;
            flipped[at] = static_cast<char>(flipped[at] ^ (1 << rng_.below(8)));
            for (const std::string& spoiled : {flipped, delta.substr(0, at)}) {
                PagedCopy replica = before;
                ASSERT_TRUE(replica.take(spoiled) ? view_of(replica.whole()).is_sound() : replica.take(delta))
                    << at;
            }
        }
    }
}

TEST_P(PagedCells, AHeadIsNoCellToBeJoinedAndTellsWhoIsBehind) {
    const std::string older = grown("", 1, 20), present = grown(older, 1, 5), newer = grown(present, 2, 5);
    const PagedCopy copy(present);
    EXPECT_FALSE(view_of(copy.head).is_sound());
    EXPECT_GT(page_owner(ValueType::cell, copy.head)->bound, copy.pages.highest());
    std::string out;
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(older)), Merged::unchanged);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(present)), Merged::unchanged);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(grown(older, 3, 1))), std::nullopt);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(newer)), Merged::taken);
    EXPECT_EQ(out, newer);
}

INSTANTIATE_TEST_SUITE_P(Types, PagedCells,
                         testing::Values(ValueType::list, ValueType::hash, ValueType::set, ValueType::zset,
                                         ValueType::stream));

TEST(PagedString, WritesAndTheirDeltasComeToWhatAWholeCellDoes) {
    std::string value(5000, 'x'), whole, next;
    write_value(whole, {}, {1, 1}, value, kNoExpiry);
    PagedCopy writer(whole), replica(whole);
    for (Stamp stamp = 2; stamp < 40; ++stamp) {
        const WriteStamp by{1 + stamp / 15, stamp};  // of the plain form at first
        const std::string bytes(stamp % 4, 'y');     // none: as PERSIST
        ASSERT_TRUE(replica.take(writer.write(by, [&](std::string_view record, PageSet* pages) {
            LargeString text(*pages, record);
            text.write(stamp * 999, bytes);
            return text.record();
        })));
        if (bytes.empty()) {
            write_expiry(next, whole, by, kNoExpiry);
        } else {
            value.resize(std::max(value.size(), stamp * 999));
            write_value(next, whole, by, value.replace(stamp * 999, bytes.size(), bytes), kNoExpiry);
        }
        whole = next;
        ASSERT_EQ(view_of(replica.head).digest(), view_of(whole).digest());
        ASSERT_TRUE(replica.whole() == whole);
    }
}

TEST(PagedList, History02InsertionsAtOnePointGiveOnlyTheirSurroundingsNewPlaces) {
    const std::vector<Element> elements(20'000, {{}, "old"});
    std::string whole;
    write_record(whole, {}, {1, 1}, ValueType::list, record_of_elements(ValueType::list, elements, true),
                 kNoExpiry);
    PagedCopy writer(whole), replica(whole);
    for (Stamp stamp = 2; stamp < 502; ++stamp) {
        ASSERT_TRUE(replica.take(writer.write({1, stamp}, [&](std::string_view record, PageSet* pages) {
            ListValue list(record, pages);
            list.insert(10'000, std::to_string(stamp));
            return std::string(list.bytes());
        })));
        ASSERT_LT(writer.logged, 30'000U);
    }
    whole = replica.whole();
    const CollectionHead head = *read_collection(decode_valid_cell(whole).collections[0]);
    const Elements now(ValueType::list, head.record);
    const std::vector<Atom> atoms = read_shown(head, now.all());
    EXPECT_EQ(std::ranges::adjacent_find(atoms, std::greater_equal(), &Atom::place), atoms.end());
    EXPECT_GT(std::ranges::count(atoms, Dot{1, 1, 1}, &Atom::dot), 19'900);
}

}  // namespace
}  // namespace torc
