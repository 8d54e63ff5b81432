#include "import/replica_protocol.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::string kHistory(40, 'a'), kOther(40, 'b'), kMark(40, 'm');

std::string command(const std::vector<std::string>& words) {
    std::string bytes = fmt::format("*{}\r\n", words.size());
    for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
    return bytes;
}

/// What a protocol shows, as words; `piece` bytes come at a time.
struct Heard {
    std::vector<std::string> steps;
    std::string snapshot, sent;
    SourcePosition position;
};

Heard hear(ReplicaProtocol& protocol, std::string_view bytes, size_t piece) {
    using Step = ReplicaProtocol::Step;
    Heard heard;
    while (!bytes.empty()) {
        heard.sent += protocol.take_output();
        protocol.feed(bytes.substr(0, piece));
        bytes.remove_prefix(std::min(piece, bytes.size()));
        for (Step step = protocol.next(); step != Step::wait; step = protocol.next()) {
            if (step == Step::refused) {
                heard.steps.push_back("refused: " + protocol.reason());
                return heard;
            }
            if (step == Step::snapshot_begins)
                heard.steps.push_back(fmt::format("snapshot {}", protocol.snapshot_size()));
            if (step == Step::snapshot_bytes) heard.snapshot += protocol.bytes();
            if (step == Step::snapshot_ends) heard.steps.push_back("whole");
            if (step == Step::continues) heard.steps.push_back("continues");
            if (step == Step::asks)
                heard.steps.push_back(fmt::format("asks at {}", protocol.position().offset));
            if (step == Step::lacking_type)
                heard.steps.push_back(fmt::format("lacks {}", protocol.words()[1]));
            if (step == Step::command)
                heard.steps.push_back(fmt::format("{}", fmt::join(protocol.words(), " ")));
        }
    }
    heard.sent += protocol.take_output();
    heard.position = protocol.position();
    return heard;
}

constexpr std::string_view kGreeting = "+PONG\r\n+OK\r\n+OK\r\n+OK\r\n";

/// The same, however the bytes are cut.
void expect_for_all_cuts(const std::string& bytes, const SourcePosition& from,
                         const std::vector<std::string>& steps, const std::string& snapshot,
                         const SourcePosition& position) {
    for (size_t piece = 1; piece <= bytes.size(); ++piece) {
        ReplicaProtocol protocol({{"", ""}, 7000, ""}, from);
        const Heard heard = hear(protocol, bytes, piece);
        ASSERT_EQ(heard.steps, steps) << piece << " bytes at a time";
        ASSERT_EQ(heard.snapshot, snapshot) << piece << " bytes at a time";
        ASSERT_EQ(heard.position, position) << piece << " bytes at a time";
    }
}

TEST(ReplicaProtocol, ASnapshotOfKnownSizeAndTheStreamBehindIt) {
    const std::string select = command({"SELECT", "3"}), set = command({"SET", "k", "v\r\n$1\r\n"});
    const std::string ping = "*1\r\n$4\r\nPING\r\n";
    const std::string bytes = std::string(kGreeting) + "\n\n+FULLRESYNC " + kHistory +
                              " 100\r\n\n\n$9\r\nREDIS\r\n$1" + ping + select + set + ping;
    expect_for_all_cuts(
        bytes, {}, {"snapshot 9", "whole", "SELECT 3", "SET k v\r\n$1\r\n"}, "REDIS\r\n$1",
        {kHistory, 100 + static_cast<int64_t>(2 * ping.size() + select.size() + set.size()), 3});
}

TEST(ReplicaProtocol, ASnapshotThatEndsWithAMark) {
    const std::string almost = kMark.substr(1) + "x" + kMark.substr(0, 39) + "y";
    const std::string set = command({"SET", "k", "v"});
    expect_for_all_cuts(std::string(kGreeting) + "+FULLRESYNC " + kHistory + " 0\r\n$EOF:" + kMark + "\r\n" +
                            almost + kMark + set,
                        {}, {"snapshot 0", "whole", "SET k v"}, almost,
                        {kHistory, static_cast<int64_t>(set.size()), 0});
}

TEST(ReplicaProtocol, AnEmptySnapshotIsWhole) {
    expect_for_all_cuts(std::string(kGreeting) + "+FULLRESYNC " + kHistory + " 5\r\n$0\r\n", {},
                        {"snapshot 0", "whole"}, "", {kHistory, 5, 0});
}

TEST(ReplicaProtocol, GoesOnWhereItWas) {
    const std::string set = command({"SET", "k", "v"});
    expect_for_all_cuts(std::string(kGreeting) + "+CONTINUE\r\n" + set, {kHistory, 70, 2},
                        {"continues", "SET k v"}, "", {kHistory, 70 + static_cast<int64_t>(set.size()), 2});
}

// After a failover the history has another name.
TEST(ReplicaProtocol, TakesOverTheNewNameOfItsHistory) {
    expect_for_all_cuts(std::string(kGreeting) + "+CONTINUE " + kOther + "\r\n", {kHistory, 70, 2},
                        {"continues"}, "", {kOther, 70, 2});
}

TEST(ReplicaProtocol, ATransactionThatHasNotEndedDoesNotCount) {
    const std::string begin = command({"MULTI"}), in = command({"INCR", "n"}), end = command({"EXEC"});
    const std::string greeting = std::string(kGreeting) + "+CONTINUE\r\n";
    const SourcePosition from{kHistory, 10, 0};
    expect_for_all_cuts(greeting + begin + in, from, {"continues", "MULTI", "INCR n"}, "", from);
    expect_for_all_cuts(greeting + begin + in + end, from, {"continues", "MULTI", "INCR n", "EXEC"}, "",
                        {kHistory, 10 + static_cast<int64_t>(begin.size() + in.size() + end.size()), 0});
}

TEST(ReplicaProtocol, IsAskedHowFarItIs) {
    const std::string set = command({"SET", "k", "v"}), ask = command({"REPLCONF", "GETACK", "*"});
    ReplicaProtocol protocol({{"", ""}, 7000, ""}, {kHistory, 0, 0});
    const Heard heard = hear(protocol, std::string(kGreeting) + "+CONTINUE\r\n" + set + ask, 1000);
    const auto offset = static_cast<int64_t>(set.size() + ask.size());
    EXPECT_THAT(heard.steps, ElementsAre("continues", "SET k v", fmt::format("asks at {}", offset)));
    protocol.acknowledge();
    EXPECT_EQ(protocol.take_output(), command({"REPLCONF", "ACK", std::to_string(offset)}));
}

TEST(ReplicaProtocol, CommandsThatAreLeftOutStillCountForTheOffset) {
    ReplicaProtocol protocol({}, {kHistory, 41, 0});
    const std::string stream =
        command({"ARSET", "a", "0", "x"}) + command({"PFDEBUG", "TODENSE", "visitors"});
    const Heard heard = hear(protocol, std::string(kGreeting) + "+CONTINUE\r\n" + stream, 7);
    EXPECT_THAT(heard.steps, ElementsAre("continues", "lacks a"));
    protocol.acknowledge(41);
    EXPECT_EQ(protocol.take_output(),
              command({"REPLCONF", "ACK", std::to_string(41 + stream.size()), "FACK", "41"}));
}

TEST(ReplicaProtocol, IntroducesItself) {
    ReplicaProtocol protocol({{"ann", "secret"}, 7000, "torc.example"}, {kHistory, 41, 0});
    EXPECT_EQ(protocol.take_output(), command({"PING"}));
    EXPECT_EQ(hear(protocol, "-NOAUTH Authentication required.\r\n", 99).sent,
              command({"AUTH", "ann", "secret"}));
    EXPECT_EQ(hear(protocol, "+OK\r\n", 99).sent,
              command({"REPLCONF", "listening-port", "7000"}) +
                  command({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "torc-commands"}) +
                  command({"REPLCONF", "version", "9.1.0"}) +
                  command({"REPLCONF", "ip-address", "torc.example"}));
    // An old source doesn't know all of it.
    EXPECT_EQ(hear(protocol, "+OK\r\n-ERR Unrecognized REPLCONF option\r\n+OK\r\n+OK\r\n", 99).sent,
              command({"PSYNC", kHistory, "42"}));
    EXPECT_THAT(hear(protocol, "+CONTINUE\r\n", 99).steps, ElementsAre("continues"));
}

TEST(ReplicaProtocol, AsksForEverythingWhenItHasNothing) {
    ReplicaProtocol protocol({{"", "secret"}, 7000, ""}, {});
    EXPECT_EQ(hear(protocol, "+PONG\r\n", 99).sent, command({"PING"}) + command({"AUTH", "secret"}));
    EXPECT_THAT(hear(protocol, "+OK\r\n+OK\r\n+OK\r\n+OK\r\n", 99).sent,
                HasSubstr(command({"PSYNC", "?", "-1"})));
}

TEST(ReplicaProtocol, SaysWhyItWasRefused) {
    const auto refusal = [](const std::string& bytes, const std::string& password = "") {
        ReplicaProtocol protocol({{"", password}, 7000, ""}, {});
        const Heard heard = hear(protocol, bytes, 7);
        return heard.steps.empty() ? "" : heard.steps.back();
    };
    const std::string greeting(kGreeting), anew = greeting + "+FULLRESYNC " + kHistory + " 1\r\n";
    EXPECT_EQ(refusal("-DENIED protected mode\r\n"), "refused: DENIED protected mode");
    EXPECT_THAT(refusal("+PONG\r\n-WRONGPASS invalid\r\n", "x"), HasSubstr("masterauth: WRONGPASS invalid"));
    EXPECT_EQ(refusal(greeting + "-NOMASTERLINK Can't SYNC\r\n"), "refused: NOMASTERLINK Can't SYNC");
    EXPECT_THAT(refusal(greeting + "+FULLRESYNC short 1\r\n"), HasSubstr("malformed"));
    EXPECT_THAT(refusal(greeting + "+FULLRESYNC " + kHistory + " -7\r\n"), HasSubstr("malformed"));
    EXPECT_EQ(refusal(anew + "-ERR can't fork\r\n"), "refused: ERR can't fork");
    EXPECT_THAT(refusal(anew + "$-1\r\n"), HasSubstr("expected a snapshot"));
    EXPECT_THAT(refusal(anew + "$12x\r\n"), HasSubstr("expected a snapshot"));
    EXPECT_THAT(refusal(anew + "$0\r\n*1\r\n$x\r\n"), HasSubstr("malformed"));
    EXPECT_THAT(refusal(std::string(100'000, 'x')), HasSubstr("doesn't speak"));
}

TEST(ReplicaProtocol, ALongValueMayComeInPieces) {
    const std::string value(300'000, 'v');
    ReplicaProtocol protocol({{"", ""}, 7000, ""}, {kHistory, 0, 0});
    const Heard heard =
        hear(protocol, std::string(kGreeting) + "+CONTINUE\r\n" + command({"SET", "k", value}), 1000);
    EXPECT_THAT(heard.steps, ElementsAre("continues", "SET k " + value));
}

const SourcePosition kPosition{std::string(40, 'f'), 1234567890123, 7};

TEST(PositionText, ComesBack) {
    EXPECT_EQ(parse_position(position_text(kPosition)), kPosition);
}

TEST(PositionText, IsWholeOrNothing) {
    const std::string text = position_text(kPosition);
    for (size_t size = 0; size < text.size(); ++size)
        EXPECT_FALSE(parse_position(text.substr(0, size))) << size;
    for (size_t at = 0; at < text.size(); ++at) {
        std::string damaged = text;
        damaged[at] ^= 1;
        EXPECT_FALSE(parse_position(damaged)) << at;
    }
}

}  // namespace
}  // namespace torc
