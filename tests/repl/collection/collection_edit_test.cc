// A change at one place leaves the bytes that taking all apart leaves.
#include "repl/collection/collection_edit.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "repl/collection/collection_parts.h"
#include "types/elements.h"

namespace torc {
namespace {

/// A collection that one writer after another changes, as commands do.
class Changed {
  public:
    Changed(ValueType type, uint64_t seed) : type_(type), rng_(seed) {}

    /// Returns whether it was edited.
    bool step() {
        change();
        std::vector<Element> elements;
        for (const std::string& text : texts_) elements.push_back(element_of(text));
        const std::string record = record_of_elements(type_, elements, texts_.size() > 40);
        const Dot dot = next_dot();
        std::string whole, edited, written;
        write_whole_collection(whole, bytes_, type_, record, dot);
        const bool could = !bytes_.empty() && edit_collection(edited, *read_collection(bytes_), record, dot);
        EXPECT_EQ(edited, could ? whole : std::string());
        write_collection(written, bytes_, type_, record, dot);
        EXPECT_EQ(written, whole);
        bytes_ = whole;
        return could;
    }

  private:
    Element element_of(const std::string& text) const {
        if (type_ == ValueType::list) return {{}, text};
        if (type_ == ValueType::set) return {text};
        if (type_ == ValueType::zset) return {text, {}, 0x4000000000000000ULL + text.size()};
        return {text, std::string_view(text).substr(1), static_cast<uint64_t>(kNoExpiry)};
    }
    void change() {
        const size_t at = texts_.empty() ? 0 : rng_.below(texts_.size());
        const bool in_front = type_ == ValueType::list && rng_.one_in(3);
        if (texts_.size() > 1 && rng_.one_in(3))
            texts_.erase(texts_.begin() + static_cast<ptrdiff_t>(rng_.one_in(2) ? 0 : at));
        else if (texts_.size() > 1 && rng_.one_in(6))
            texts_[at] = fmt::format("x{}", ++count_);
        else
            texts_.insert(in_front ? texts_.begin() : texts_.end(), fmt::format("e{}", ++count_));
    }
    /// Of three nodes; now and then one starts anew.
    Dot next_dot() {
        Dot& writer = writers_[rng_.one_in(4) ? 1 + rng_.below(2) : 0];
        if (writer.actor == 0 || rng_.one_in(50)) writer = {1 + rng_.below(1'000'000), stamp_, stamp_};
        writer.stamp = stamp_ += 1 + rng_.below(1000);
        return writer;
    }

    const ValueType type_;
    Rng rng_;
    std::deque<std::string> texts_;
    std::string bytes_;
    std::array<Dot, 3> writers_;
    Stamp stamp_ = 1'000'000;
    uint64_t count_ = 0;
};

TEST(CollectionEdit, LeavesWhatTakingAllApartLeaves) {
    for (const ValueType type : {ValueType::list, ValueType::set, ValueType::zset, ValueType::hash}) {
        unsigned edited = 0;
        for (uint64_t seed = 1; seed <= 20; ++seed) {
            Changed collection(type, seed);
            for (int i = 0; i < 200; ++i) edited += collection.step() ? 1 : 0;
        }
        EXPECT_GT(edited, 2000U) << "most changes are small";
    }
}

TEST(CollectionEdit, ManyChangesAtOnceAreLeftToTheOther) {
    std::vector<std::string> texts;
    for (int i = 0; i < 200; ++i) texts.push_back(std::to_string(i));
    std::vector<Element> elements(texts.begin(), texts.end());
    std::string old, out;
    write_collection(old, {}, ValueType::set, record_of_elements(ValueType::set, elements, true), {1, 5, 5});
    elements.erase(elements.begin() + 50, elements.begin() + 150);
    EXPECT_FALSE(edit_collection(out, *read_collection(old),
                                 record_of_elements(ValueType::set, elements, true), {1, 5, 6}));
    EXPECT_TRUE(out.empty());
}

}  // namespace
}  // namespace torc
