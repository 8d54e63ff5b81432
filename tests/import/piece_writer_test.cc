#include "import/piece_writer.h"

#include <gtest/gtest.h>

#include "cluster/wire/slots.h"

namespace torc {
namespace {

TEST(PieceWriter, TheUnfinishedNameLiesInTheSlotOfItsKey) {
    for (const std::string key : {"", "plain", "{tag}key", "open{", "close}", "{}{empty}", "\xff\x80"}) {
        const std::string name = unfinished_name_of(key, UINT64_MAX);
        EXPECT_TRUE(name.starts_with(key + ":torc-partial-")) << name;
        EXPECT_EQ(key_slot(name), key_slot(key)) << name;
    }
}

}  // namespace
}  // namespace torc
