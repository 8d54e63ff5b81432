#include "types/single_server_layouts.h"

#include <gtest/gtest.h>

#include "types/list/list_value.h"
#include "types/record_check.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {

void expect_conversion(ValueType type, std::string_view dense, std::string_view released) {
    EXPECT_LT(dense.size(), released.size());
    EXPECT_FALSE(is_sound_record(type, dense));
    EXPECT_EQ(in_cluster_layout(type, dense), released);
    EXPECT_EQ(in_cluster_layout(type, released), std::nullopt);
}

TEST(SingleServerLayouts, AListGetsItsReleasedLayoutBack) {
    ListValue list;
    for (const char* number : {"0", "1", "1234567"}) list.push_back(number);
    list.set_large(true);
    const std::string released(list.bytes());
    list.pack_numbers();
    expect_conversion(ValueType::list, list.bytes(), released);
}

TEST(SingleServerLayouts, ASortedSetGetsItsReleasedLayoutBack) {
    ZsetValue zset;
    zset.assign({{"a", 1}, {"bc", 0.5}});
    zset.note_compact_limits(1, 1);
    const std::string released(zset.bytes());
    zset.narrow_ends();
    expect_conversion(ValueType::zset, zset.bytes(), released);
}

}  // namespace
}  // namespace torc
