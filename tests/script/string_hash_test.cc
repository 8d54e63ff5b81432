#include "script/string_hash.h"

#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

// Every interpreter checks at its start that Lua uses this hash.
TEST(StringHashTest, EveryByteCounts) {
    for (const size_t size : {32u, 100u, 256u, 257u, 1024u}) {
        const std::string text(size, 'x');
        for (size_t at = 0; at < size; ++at) {
            std::string changed = text;
            changed[at] = 'y';
            EXPECT_NE(script_string_hash(changed), script_string_hash(text)) << at << " of " << size;
        }
    }
}

TEST_F(InterpreterTest, EqualLongStringsAreOneStringWhileTheCollectorRuns) {
    // Strings die, and are created again at every phase of the collector, also just before their sweep.
    EXPECT_EQ(run(R"(
        local kept = {}
        for round = 1, 30000 do
            local n = round % 331
            local text = ('x'):rep(20 + n) .. n
            if round % 7 == 0 then kept[text] = n end
            if round % 11 == 0 then kept[text] = nil end
            if round % 3 == 0 then collectgarbage('step', 0) end
        end
        collectgarbage()
        for text, n in pairs(kept) do
            if text ~= ('x'):rep(20 + n) .. n then return text end
        end
        return next(kept) ~= nil)"),
              ":1\r\n");
}

}  // namespace
}  // namespace torc
