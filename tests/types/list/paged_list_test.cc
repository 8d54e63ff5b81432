#include "types/list/paged_list.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "base/bytes/varint.h"
#include "base/memory/allocation.h"
#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/list/list_run.h"
#include "types/list/packed_list.h"

namespace torc {
namespace {
namespace paged_list_test {

std::string element_in(std::string_view run, size_t offset) {
    const char* at = run.data() + offset;
    if (list_run::has_numbers(run)) return std::to_string(read_varint(at));
    return std::string(packed_list::element_at(at).element());
}

std::vector<std::string> elements_of(const PagedList& list) {
    std::vector<std::string> found;
    while (found.size() < list.size()) {
        const PagedList::Run run = list.run_at(found.size(), 5);
        EXPECT_EQ(run.index, 0U);
        size_t offset = list_run::offset_of(run.entries, run.count, 0);
        for (size_t i = 0; i < run.count; ++i, offset = list_run::offset_after(run.entries, offset))
            found.push_back(element_in(run.entries, offset));
        EXPECT_EQ(offset, run.entries.size());
    }
    return found;
}

std::string element_at(const PagedList& list, size_t index) {
    const PagedList::Run run = list.run_at(index);
    return element_in(run.entries, list_run::offset_of(run.entries, run.count, run.index));
}

/// A list whose every change is a command of its own: loaded from its record, run, saved.
class Subject {
  public:
    template <class Change>
    void change(Change&& change) {
        for (;;) {
            try {
                PagedList list(pages, record, limits);
                if (of_numbers) list.begin_with_numbers();
                change(list);
                record = std::string(list.record(0));
                pages.commit();
                return;
            } catch (const MapPages::Missing&) {
                pages.fetch();
            }
        }
    }

    ListLimits limits{.leaf_bytes = 24, .node_children = 4};
    bool of_numbers = false;
    MapPages pages;
    std::string record{PagedList(pages, limits).record(0)};
};

class ListModel : public testing::TestWithParam<unsigned> {};

TEST_P(ListModel, DoesWhatADequeDoes) {
    Rng random(GetParam());
    Subject subject;
    subject.of_numbers = GetParam() % 2 == 0;
    std::deque<std::string> model;
    // Phases of growth and of shrinking, so that pages split and join on every level.
    for (unsigned step = 0; step < 3000; ++step) {
        const bool grows = (step / 600) % 2 == 0;
        const bool is_number = subject.of_numbers ? step < 500 || !random.one_in(40) : random.one_in(3);
        const unsigned fewest_shifted = subject.of_numbers ? 5 : 0;  // leaves at most 18 digits
        const std::string element =
            is_number
                ? std::to_string(random.next() >> fewest_shifted >> random.below(64))
                : std::string(random.below(random.one_in(20) ? 300 : 9), static_cast<char>('a' + step % 26));
        const size_t size = model.size();
        const size_t at = size == 0 ? 0 : random.below(size);
        const size_t some =
            size == 0 ? 0 : random.below(std::min<size_t>(size - at, random.one_in(50) ? 200 : 3)) + 1;
        const uint64_t what = random.below(10);
        if (random.one_in(10)) subject.pages.cool_some(random);
        if (what < (grows ? 3 : 1)) {
            subject.change([&](PagedList& list) { list.push_back(element); });
            model.push_back(element);
        } else if (what < (grows ? 5 : 2)) {
            subject.change([&](PagedList& list) { list.push_front(element); });
            model.push_front(element);
        } else if (what < (grows ? 8 : 3)) {
            subject.change([&](PagedList& list) { list.insert(at, element); });
            model.insert(model.begin() + static_cast<std::ptrdiff_t>(at), element);
        } else if (size != 0 && what < 9) {
            subject.change([&](PagedList& list) { list.erase(at, some); });
            const auto from = model.begin() + static_cast<std::ptrdiff_t>(at);
            model.erase(from, from + static_cast<std::ptrdiff_t>(some));
        } else if (size != 0) {
            subject.change([&](PagedList& list) { list.replace(at, element); });
            model[at] = element;
        }
        subject.change([&](PagedList& list) {
            ASSERT_EQ(list.size(), model.size());
            if (!model.empty()) {
                const size_t look = random.below(model.size());
                ASSERT_EQ(element_at(list, look), model[look]) << step;
            }
            if (step % 50 == 0) {
                ASSERT_EQ(elements_of(list), std::vector<std::string>(model.begin(), model.end())) << step;
            }
        });
        if (HasFatalFailure()) return;
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ListModel, testing::Range(1U, 9U));

TEST(PagedList, AQueueKeepsNoMorePagesThanItNeeds) {
    Subject subject;
    for (unsigned i = 0; i < 5000; ++i)
        subject.change([&](PagedList& list) {
            list.push_back("job");
            if (list.size() > 20) list.erase(0, 1);
        });
    EXPECT_LE(subject.pages.size(), 16U);
}

TEST(PagedList, PushingLeavesFullPages) {
    Subject subject;
    subject.limits = {.leaf_bytes = 100, .node_children = 10};
    for (unsigned i = 0; i < 2000; ++i) subject.change([&](PagedList& list) { list.push_front("abcdefgh"); });
    // Ten elements to a leaf, ten leaves to a node.
    EXPECT_LE(subject.pages.size(), 230U);
    EXPECT_LE(subject.pages.largest(), 200U);
}

TEST(PagedList, FullLeavesFitTheirSizeClass) {
    constexpr size_t kBesidePage = 24;
    for (const auto& [length, unused_percent] :
         {std::pair<size_t, size_t>{10, 1}, {100, 1}, {1400, 2}, {2100, 13}}) {
        Subject subject;
        subject.limits = {};
        subject.change([&](PagedList& list) {
            for (size_t bytes = 0; bytes < 30'000; bytes += length) list.push_back(std::string(length, 'x'));
            const size_t used = list.run_at(0).entries.size() + kBesidePage;
            EXPECT_LE(used, 8192U);
            EXPECT_LE((allocation_size(used) - used) * 100, allocation_size(used) * unused_percent) << length;
        });
    }
}

}  // namespace paged_list_test
}  // namespace
}  // namespace torc
