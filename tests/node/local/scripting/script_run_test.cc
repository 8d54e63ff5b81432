#include "node/local/scripting/script_run.h"

#include "node/local/clients/client_core.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace script_run_test_cc {

class ScriptRunTest : public NodeFixture {};

// Another thread can kill it between two of its looks at the flag.
TEST_F(ScriptRunTest, AKilledScriptMakesNoFirstWrite) {
    start();
    Connection& c = connect();
    ScriptRun run(node->core(), node->core().clients.core_of(c.client->state()), ScriptRun::Terms{});
    EXPECT_TRUE(run.kill());
    Buffer reply;
    const std::vector<std::string_view> words = {"SET", "k", "v"};
    run.run_command(words, 2, reply);
    EXPECT_TRUE(reply.view().starts_with("-ERR Script killed")) << reply.view();
    EXPECT_FALSE(run.has_written());
    EXPECT_EQ(c("EXISTS k"), ":0\r\n");
}

}  // namespace script_run_test_cc
}  // namespace torc
