// Checks that each row of the command table states what the server needs to know about its command.
#include "commands/command.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "commands/command_table.h"
#include "commands/server/built_in_modules.h"

namespace torc {
namespace {

struct NamedRow {
    std::string name;  // "xgroup|create" for a subcommand
    const CommandSpec& spec;
    bool has(uint64_t flags) const { return (spec.flags & flags) != 0; }
};

std::vector<NamedRow> all_named_rows() {
    std::vector<NamedRow> rows;
    for (const CommandSpec* spec : CommandTable::instance().all()) {
        const std::string name(spec->name);
        rows.push_back({name, *spec});
        for (const CommandSpec& sub : spec->subcommands)
            rows.push_back({name + "|" + std::string(sub.name), sub});
    }
    return rows;
}

/// Returns the letters of notify-keyspace-events that suit a command of these categories.
std::string event_letters_for(uint64_t categories) {
    std::string letters = "g";
    if ((categories & (kCatString | kCatBitmap | kCatHyperLogLog)) != 0) letters += '$';
    if ((categories & kCatList) != 0) letters += 'l';
    if ((categories & kCatSet) != 0) letters += 's';
    if ((categories & kCatHash) != 0) letters += 'h';
    if ((categories & (kCatSortedSet | kCatGeo)) != 0) letters += 'z';
    if ((categories & kCatStream) != 0) letters += 't';
    if ((categories & (kCatJson | kCatBloom)) != 0) letters += 'd';
    return letters;
}

TEST(CommandRows, EveryWriteStatesItsEventsAndItsReplication) {
    for (const NamedRow& row : all_named_rows())
        EXPECT_EQ(row.spec.replicate != nullptr, row.has(kWrite | kAlwaysReplicated))
            << row.name
            << ": a row has on_write() or always_replicated() exactly if it writes or is replicated";
}

TEST(CommandRows, EventsHaveTheLetterOfTheCommandsType) {
    for (const NamedRow& row : all_named_rows())
        EXPECT_TRUE(event_letters_for(row.spec.categories).contains(row.spec.events.kind)) << row.name;
}

TEST(CommandRows, AWriteThatNamesNoKeysIsStillReplicated) {
    for (const NamedRow& row : all_named_rows()) {
        if (!row.has(kWrite) || !row.spec.keys.empty()) continue;
        EXPECT_TRUE(row.has(kLocksAll | kAlwaysReplicated)) << row.name;
    }
}

/// Without these flags the ACL check would let a command use any channel.
TEST(CommandRows, CommandsThatNeedAChannelSayHowTheyUseIt) {
    for (const CommandSpec* spec : CommandTable::instance().all()) {
        const bool needs_channel = (spec->flags & kPubsub) != 0 && !arity_fits(*spec, 1);
        EXPECT_EQ((spec->flags & (kPublishes | kSubscribes)) != 0, needs_channel) << spec->name;
    }
}

TEST(CommandRows, OnlyLuaCommandsTakeAScript) {
    for (const NamedRow& row : all_named_rows()) {
        if (!row.has(kScriptBySource | kScriptBySha1)) continue;
        EXPECT_TRUE(runs_lua(row.spec)) << row.name;
        EXPECT_FALSE(arity_fits(row.spec, 1)) << row.name;
    }
}

}  // namespace
}  // namespace torc
