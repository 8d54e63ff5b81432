#include "node/local/scripting/script_cache.h"

#include <gmock/gmock.h>

namespace torc {
namespace {

class ScriptCacheTest : public testing::Test {
  protected:
    static std::shared_ptr<const ScriptCache::Script> script_of(size_t bytes) {
        return std::make_shared<ScriptCache::Script>(ScriptCache::Script{std::string(bytes, ' ')});
    }
    void eval(const std::string& name, size_t bytes = 1) {
        cache_.add_evictable(name, script_of(bytes), 1000);
    }
    void eval_many(const std::string& prefix, size_t count) {
        for (size_t i = 0; i < count; ++i) eval(prefix + std::to_string(i));
    }

    ScriptCache cache_;
};

TEST_F(ScriptCacheTest, EvictsTheLeastRecentlyUsed) {
    eval_many("a", ScriptCache::kMaxEvalScripts);
    EXPECT_NE(cache_.use("a0"), nullptr);
    eval("b");
    EXPECT_TRUE(cache_.contains("a0"));
    EXPECT_EQ(cache_.use("a1"), nullptr);
    EXPECT_EQ(cache_.stats().scripts, ScriptCache::kMaxEvalScripts);
    EXPECT_EQ(cache_.stats().evicted, 1u);
}

TEST_F(ScriptCacheTest, BoundsBytesButKeepsTheNewest) {
    eval("a", 600);
    eval("b", 400);
    EXPECT_EQ(cache_.stats().bytes, 1002u);
    eval("c", 5000);
    EXPECT_TRUE(cache_.contains("c"));
    EXPECT_EQ(cache_.stats().bytes, 5001u);
}

TEST_F(ScriptCacheTest, NeverEvictsWhatWasLoaded) {
    eval("first evaluated", 900);
    cache_.add_permanent("first evaluated", script_of(900));
    cache_.add_permanent("first loaded", script_of(900));
    eval("first loaded", 900);
    eval_many("a", 2 * ScriptCache::kMaxEvalScripts);
    EXPECT_TRUE(cache_.contains("first evaluated") && cache_.contains("first loaded"));
    EXPECT_EQ(cache_.stats().scripts, ScriptCache::kMaxEvalScripts + 2);
}

TEST_F(ScriptCacheTest, NamesTheLatestEvictions) {
    uint64_t seen = 0;
    eval_many("a", ScriptCache::kMaxEvalScripts + 2);
    EXPECT_THAT(cache_.evicted_since(seen), testing::Optional(testing::ElementsAre("a0", "a1")));
    EXPECT_THAT(cache_.evicted_since(seen), testing::Optional(testing::IsEmpty()));
    eval_many("b", ScriptCache::kMaxEvalScripts + 1);
    EXPECT_EQ(cache_.evicted_since(seen), std::nullopt);
    EXPECT_EQ(seen, cache_.evictions());
}

}  // namespace
}  // namespace torc
