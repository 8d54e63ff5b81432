// Splicing one dot leaves the bytes that taking all apart leaves, and lets nothing pass that isn't sound.
#include "repl/collection/single_edit.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random/rng.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_patch.h"
#include "repl/cell/cell_write.h"
#include "repl/collection/collection_parts.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/list/list_value.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {

struct Shape {
    ValueType type;
    const char* prefix;  // of names, which end in a number
};

class SingleEdits : public testing::TestWithParam<Shape> {
  protected:
    /// One element of record_ changes, or none.
    void change() {
        name_ = GetParam().prefix + std::to_string(995 + rng_.below(12));
        const ValueType type = GetParam().type;
        const size_t size = Elements(type, record_).size();
        const bool erases = size > 1 && rng_.one_in(3);
        stamp_.intent = {};
        if (!erases && (type == ValueType::hash || type == ValueType::zset) && rng_.one_in(4))
            stamp_.intent = {Intent::increment, name_};
        if (type == ValueType::hash) {
            HashValue hash(record_);
            erases ? hash.erase(name_) : hash.put(name_, std::to_string(rng_.below(200)));
            record_ = hash.bytes();
        } else if (type == ValueType::set) {
            SetValue set(record_);
            erases ? set.erase(name_) : set.add(name_, {});
            record_ = set.bytes();
        } else if (type == ValueType::zset) {
            ZsetValue zset(record_);
            erases ? (void)zset.erase(name_) : zset.put(name_, static_cast<double>(rng_.below(9)));
            record_ = zset.bytes();
        } else {
            ListValue list(record_);
            if (size > 1 && rng_.one_in(4))
                list.replace(rng_.below(size), name_);
            else
                erases ? list.erase(rng_.below(size))
                       : list.insert(rng_.below(rng_.one_in(2) ? size + 1 : std::min<size_t>(size + 1, 3)),
                                     name_);
            record_ = list.bytes();
        }
    }
    /// before_ becomes cell_, by one of two writers.
    void write() {
        if (rng_.one_in(4)) change();
        change();
        if (rng_.one_in(20)) stamp_.actor ^= 3;
        stamp_.stamp += 1 + (rng_.next() >> (12 + rng_.below(52)));  // varints of every length
        if (rng_.one_in(10))
            expire_at_ms_ = rng_.one_in(2) ? kNoExpiry : static_cast<int64_t>(rng_.below(999));
        before_ = cell_;
        edit_.clear();
        write_record(cell_, before_, stamp_, GetParam().type, record_, expire_at_ms_, &edit_);
    }
    void begin_anew() {
        cell_ = record_ = "";
        write();
    }

    Rng rng_{3};
    WriteStamp stamp_{.actor = 1, .stamp = 1000, .may_name_places = true};
    std::string before_, cell_, record_, name_, edit_;
    int64_t expire_at_ms_ = kNoExpiry;
};

TEST_P(SingleEdits, LeaveWhatTakingAllApartLeavesAndAreRecognizedByAReplica) {
    int edits = 0;
    for (int i = 0; i < 3000; ++i) {
        if (i % 60 == 0) begin_anew();
        write();
        const CollectedCell old = *read_collected(before_);
        Cell decoded = decode_valid_cell(before_);
        const Dot dot = issue_dot(decoded, stamp_);
        const auto entry = continued_entry(old, stamp_);
        const SingleChange single(old.type, old.record, record_, SingleChange::Source::own);
        std::string edited, whole, expected;
        if (!entry || !edit_single(edited, old, {*entry, stamp_.stamp, expire_at_ms_}, single, record_,
                                   single.come ? stamp_.intent.of(single.come->name) : Intent::store))
            continue;
        ++edits;
        write_whole_collection(whole, old.collection, old.type, record_, dot, stamp_);
        decoded.collections = {whole};
        cover_all_but_collection(decoded, dot, expire_at_ms_);
        encode_cell(expected, decoded);
        ASSERT_EQ(edited, expected) << i;
        ASSERT_TRUE(follows_by_single_edit(old, *read_collected(cell_))) << i;
    }
    EXPECT_GT(edits, 900);
}

/// Runs of pushes are passed in bulk. Their stamps get longer, and some elements lie closer together.
TEST(SingleListEdits, FindTheirPlaceBehindLongRunsOfPushes) {
    std::string record = record_of_elements(ValueType::list, std::vector<Element>(600, {{}, "old"}), true);
    std::string cell, next, whole;
    WriteStamp stamp{1, 1};
    write_record(cell, {}, stamp, ValueType::list, record, kNoExpiry);
    for (size_t i = 0; i < 90; ++i, cell.swap(next)) {
        ListValue list(record);
        list.insert(i % 30 == 29 ? list.size() - 10 : list.size(), std::to_string(i));
        record = std::string(list.bytes());
        stamp.stamp += uint64_t{1} << (i / 10 * 7);
        const CollectedCell old = *read_collected(cell);
        const NextWrite write{0, stamp.stamp};
        const SingleChange change(old.type, old.record, record, SingleChange::Source::own);
        ASSERT_TRUE(edit_single(next, old, write, change, record, Intent::store)) << i;
        whole.clear();
        write_whole_collection(whole, old.collection, old.type, record, write.dot(old));
        ASSERT_TRUE(read_collected(next)->collection == whole) << i;
    }
}

TEST_P(SingleEdits, AnEditLeadsFromItsOwnCellToTheWrittenOneAndFitsNoOther) {
    int edits = 0;
    for (int i = 0; i < 1000; ++i) {
        if (i % 60 == 0) begin_anew();
        const std::string earlier = before_.empty() ? cell_ : before_;
        write();
        if (edit_.empty()) continue;
        ++edits;
        std::string made;
        ASSERT_TRUE(apply_edit(made, *read_collected(before_), edit_)) << i;
        ASSERT_EQ(made, cell_) << i;
        ASSERT_LT(edit_.size(), 56U);
        ASSERT_FALSE(apply_edit(made, *read_collected(cell_), edit_)) << i;
        ASSERT_TRUE(earlier == before_ || !apply_edit(made, *read_collected(earlier), edit_)) << i;
    }
    const bool holds_integers = GetParam().prefix == std::string_view("-");
    EXPECT_TRUE(holds_integers ? edits == 0 : edits > 300) << edits;
}

/// A peer could send any edit with the right hash.
TEST_P(SingleEdits, AnyEditThatIsTakenLeavesASoundCell) {
    begin_anew();
    for (int i = 0; i < 40; ++i) {
        write();
        const CollectedCell old = *read_collected(before_);
        for (size_t bit = 8 * 9; bit < 8 * edit_.size(); ++bit) {
            std::string spoiled = edit_, made;
            spoiled[bit / 8] = static_cast<char>(spoiled[bit / 8] ^ 1 << bit % 8);
            (void)apply_edit(made, old, spoiled);
            if (made.empty()) continue;
            store_le(&spoiled[1], hash_of_cell(made));
            ASSERT_TRUE(apply_edit(made, old, spoiled));
            const auto view = CellView::parse(made);
            ASSERT_TRUE(view && view->is_sound()) << i << " " << bit;
        }
        std::string made;
        for (size_t size = 0; size < edit_.size(); ++size)
            ASSERT_FALSE(apply_edit(made, old, edit_.substr(0, size))) << i << " " << size;
    }
}

TEST_P(SingleEdits, ASpoiledCellIsJudgedAsWithoutTheOneBefore) {
    begin_anew();
    for (int i = 0; i < 60; ++i) {
        write();
        for (size_t bit = 0; bit < 8 * cell_.size(); ++bit) {
            std::string spoiled = cell_;
            spoiled[bit / 8] = static_cast<char>(spoiled[bit / 8] ^ 1 << bit % 8);
            const auto view = CellView::parse(spoiled);
            ASSERT_TRUE(!view || view->is_sound(before_) == view->is_sound()) << i << " " << bit;
        }
    }
}

INSTANTIATE_TEST_SUITE_P(Types, SingleEdits,
                         testing::Values(Shape{ValueType::list, ""}, Shape{ValueType::hash, "field"},
                                         Shape{ValueType::set, "member"}, Shape{ValueType::set, "-"},
                                         Shape{ValueType::zset, "member"}));

TEST(SingleEdit, ANameThatComesTwiceIsRefusedThoughDotsAndSumFit) {
    const auto never = static_cast<uint64_t>(kNoExpiry);
    const std::vector<Element> elements = {{"a", "", never}, {"b", "", never}};
    for (const ValueType type : {ValueType::hash, ValueType::set}) {
        std::string twice = record_of_elements(type, elements, false), before, after;
        twice.back() = 'a';
        for (const size_t count : {1, 2}) {  // it's added, or replaces the other one
            write_record(before, {}, {1, 1}, type, record_of_elements(type, {elements.data(), count}, false),
                         kNoExpiry);
            write_record(after, before, {1, 2}, type, twice, kNoExpiry);
            EXPECT_FALSE(CellView::parse(after)->is_sound(before));
        }
    }
}

}  // namespace
}  // namespace torc
