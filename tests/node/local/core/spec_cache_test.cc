#include "node/local/core/spec_cache.h"

#include <gtest/gtest.h>

#include <string>

namespace torc {
namespace {

TEST(SpecCache, EachByteOfANameCounts) {
    SpecCache cache;
    const CommandTable& table = CommandTable::instance();
    for (const CommandSpec* spec : table.all()) {
        for (size_t at = 0; at < spec->name.size(); ++at) {
            std::string name(spec->name);
            ASSERT_EQ(cache.find(name).spec, spec) << name;
            name[at] = '#';
            ASSERT_EQ(cache.find(name).spec, nullptr) << name;
        }
    }
}

}  // namespace
}  // namespace torc
