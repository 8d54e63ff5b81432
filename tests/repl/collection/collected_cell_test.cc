// What is read and written in place is what taking the cell apart gives.
#include "repl/collection/collected_cell.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/random/rng.h"
#include "repl/cell/cell.h"
#include "types/elements.h"

namespace torc {
namespace {

std::string set_of(int members) {
    std::vector<std::string> texts;
    for (int i = 0; i < members; ++i) texts.push_back("member " + std::to_string(i));
    const std::vector<Element> elements(texts.begin(), texts.end());
    return record_of_elements(ValueType::set, elements, false);
}

/// A set that three nodes write in turns, each by its own copy.
class WrittenCells {
  public:
    explicit WrittenCells(uint64_t seed) : rng_(seed) {}

    const std::string& step() {
        std::string& mine = copies_[rng_.below(copies_.size())];
        const auto actor = static_cast<ActorId>(&mine - copies_.data() + 1);
        const WriteStamp stamp{actor, stamp_ += 1 + rng_.below(100'000)};
        std::string next;
        if (!mine.empty() && rng_.one_in(8))
            write_expiry(next, mine, stamp, rng_.one_in(2) ? kNoExpiry : 5000);
        else
            write_record(next, mine, stamp, ValueType::set, set_of(1 + static_cast<int>(rng_.below(12))),
                         rng_.one_in(4) ? 7000 : 5000);
        mine = next;
        for (std::string& other : copies_) {
            std::string joined, sent;
            append_replicated(sent, mine);
            if (&other != &mine && !rng_.one_in(5) &&
                merge_cells(joined, other, sent, 8) != Merged::unchanged)
                other = joined;
        }
        return mine;
    }
    Rng& rng() { return rng_; }

  private:
    Rng rng_;
    Stamp stamp_ = 1'000'000;
    std::vector<std::string> copies_ = std::vector<std::string>(3);
};

TEST(CollectedCell, IsReadAsTakingItApartReadsIt) {
    size_t read = 0;
    for (uint64_t seed = 1; seed <= 20; ++seed) {
        WrittenCells cells(seed);
        for (int i = 0; i < 100; ++i) {
            const std::string& bytes = cells.step();
            const Cell apart = decode_valid_cell(bytes);
            std::string again;
            encode_cell(again, apart);
            ASSERT_EQ(again, bytes);
            const CellView view = CellView::of_valid(bytes);
            ASSERT_TRUE(view.is_sound());
            const auto cell = read_collected(bytes);
            if (!cell) continue;
            ++read;
            ASSERT_EQ(apart.collections.size(), 1u);
            EXPECT_EQ(cell->collection, apart.collections[0]);
            EXPECT_EQ(cell->own, apart.own);
            EXPECT_EQ(cell->head_size, apart.head_size);
            EXPECT_EQ(cell->expire_at_ms, apart.expiries[0].at_ms);
            EXPECT_EQ(cell->record, read_collection(apart.collections[0])->record);
            Stamp newest = 0;
            for (const Dot& entry : apart.context) newest = std::max(newest, entry.stamp);
            EXPECT_EQ(view.newest(), newest);
        }
    }
    EXPECT_GT(read, 1000u);
}

TEST(CollectedCell, TakesNothingThatIsMalformed) {
    WrittenCells cells(7);
    for (int i = 0; i < 40; ++i) {
        const std::string& good = cells.step();
        for (int n = 0; n < 500; ++n) {
            std::string bytes = good;
            bytes[cells.rng().below(bytes.size())] ^= static_cast<char>(1u << cells.rng().below(8));
            if (cells.rng().one_in(4)) bytes.resize(cells.rng().below(bytes.size()));
            if (!read_collected(bytes)) continue;
            const auto apart = decode_cell(bytes);
            ASSERT_TRUE(apart && apart->collections.size() == 1 && read_collection(apart->collections[0]));
        }
    }
}

}  // namespace
}  // namespace torc
