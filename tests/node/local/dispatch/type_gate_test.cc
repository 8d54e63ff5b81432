// A cluster refuses a module type until every member has it.
#include <gmock/gmock.h>

#include "commands/command_table.h"
#include "commands/server/built_in_modules.h"
#include "rdb/module_payload.h"
#include "resp/command_text.h"
#include "tests/node/cluster_fixture.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace type_gate_test {

using ::testing::HasSubstr;
using ::testing::Not;

class TypeGate : public ClusterFixture {
  protected:
    /// All commands of the type, and a RESTORE of it. Their arguments needn't make sense.
    static std::vector<std::vector<std::string>> commands_of(const TypeRow& row) {
        std::vector<std::vector<std::string>> commands = {
            {"RESTORE", "key", "0", dump_module_value(ModulePrefix(row.type).bytes(), false)}};
        for (const CommandSpec* spec : CommandTable::instance().all())
            if ((spec->categories & module_category(row.type)) != 0 && spec->subcommands.empty())
                commands.emplace_back(std::abs(spec->arity), "key").front() = spec->name;
        return commands;
    }
    std::string ask(const std::vector<std::string>& words, unsigned common_version) {
        core().common_bus_version = static_cast<uint16_t>(common_version);
        std::string command;
        append_command(command, words);
        return connect()(command);
    }
};

TEST_F(TypeGate, EachTypeWaitsForItsFirstBusVersion) {
    start_cluster({});
    for (const TypeRow& row : module_type_rows()) {
        ASSERT_LE(row.first_bus_version, kBusVersionMax) << row.name;
        const auto commands = commands_of(row);
        ASSERT_GT(commands.size(), 1U) << row.name;
        for (const auto& words : commands) {
            EXPECT_THAT(ask(words, row.first_bus_version - 1), HasSubstr(row.plural)) << words[0];
            EXPECT_THAT(ask(words, row.first_bus_version), Not(HasSubstr("need a release"))) << words[0];
        }
    }
    EXPECT_EQ(ask({"JSON.GET", "key"}, bus_since::kDatabases - 1),
              "-ERR JSON documents and Bloom filters need a release that has them on every node of the "
              "cluster\r\n");
    EXPECT_THAT(ask({"JSON.GET", "key"}, bus_since::kDatabases), Not(HasSubstr("need a release")));
}

}  // namespace type_gate_test
}  // namespace
}  // namespace torc
