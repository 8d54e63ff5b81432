#include "types/list/list_run.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/bytes/varint.h"
#include "base/random/rng.h"
#include "types/list/packed_list.h"

namespace torc {
namespace {

TEST(ListRun, FindsEachNumberFromEitherEnd) {
    Rng random(1);
    std::string run(list_run::kNumbersMark);
    std::vector<size_t> offsets{run.size()};
    for (size_t count = 1; count <= 80; ++count) {
        append_varint(run, count < 20 ? count : random.next() >> 5 >> random.below(59));
        offsets.push_back(run.size());
        for (size_t index = 0; index <= count; ++index)
            ASSERT_EQ(list_run::offset_of(run, count, index), offsets[index]) << count << ", " << index;
    }
}

TEST(ListRun, AnyOtherElementEndsARunOfNumbers) {
    for (const char* other : {"", "00", "01", "-1", "+1", "1 ", "1.0", "1000000000000000000"}) {
        std::string packed;
        for (const char* number : {"0", "999999999999999999"}) packed_list::append(packed, number);
        ValueBytes bytes(packed);
        list_run::Editor(bytes, 0, 2).pack_numbers();
        EXPECT_EQ(bytes.size(), 2 + 1 + 9U);
        list_run::Editor(bytes, 0, 2).insert(2, other);
        list_run::Editor(bytes, 0, 3).pack_numbers();
        packed_list::append(packed, other);
        EXPECT_EQ(bytes.view(), packed) << other;
    }
}

}  // namespace
}  // namespace torc
