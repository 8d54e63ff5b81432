#include "node/local/scripting/function_runner.h"

#include "export/function_file.h"
#include "node/node_faces.h"
#include "rdb/function_payload.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

std::string words(std::initializer_list<std::string_view> all) {
    std::string bytes = "*" + std::to_string(all.size()) + "\r\n";
    for (const std::string_view word : all)
        bytes += "$" + std::to_string(word.size()) + "\r\n" + std::string(word) + "\r\n";
    return bytes;
}

std::string library(const std::string& name, const std::string& function, const std::string& body) {
    return "#!lua name=" + name + "\nredis.register_function('" + function + "', function(keys, args) " +
           body + " end)";
}

class FunctionRunnerTest : public NodeFixture {
  protected:
    std::string load(Connection& client, const std::string& code) {
        return client(words({"FUNCTION", "LOAD", code}));
    }
    std::string path() { return config->text("dir") + "/functions"; }
    std::string stored() {
        const auto bytes = read_file(*disk, path());
        return bytes ? *bytes : "";
    }
    void put(std::string_view bytes) { ASSERT_TRUE(replace_file(*disk, path(), bytes)); }
};

TEST_F(FunctionRunnerTest, LibrariesSurviveARestart) {
    start();
    EXPECT_EQ(load(connect(), library("lib", "incr", "return redis.call('incr', keys[1])")), "$3\r\nlib\r\n");
    EXPECT_EQ(connect()("FCALL incr 1 n"), ":1\r\n");
    stop(false);
    start();
    EXPECT_EQ(connect()("FCALL incr 1 n"), ":2\r\n");
    EXPECT_EQ(connect()("FUNCTION FLUSH"), "+OK\r\n");
    stop();
    start();
    EXPECT_EQ(connect()("FCALL incr 1 n"), "-ERR Function not found\r\n");
}

TEST_F(FunctionRunnerTest, WhatCannotBeKeptIsNotLoaded) {
    start();
    auto& client = connect();
    load(client, library("lib", "f", "return 'old'"));
    const std::string before = stored();
    ASSERT_FALSE(before.empty());
    disk->fail_at(disk->operations() + 1, ErrorKind::io, false);
    EXPECT_TRUE(client(words({"FUNCTION", "LOAD", "REPLACE", library("lib", "f", "return 'new'")}))
                    .starts_with("-ERR functions can't be saved: "));
    EXPECT_EQ(client("FCALL f 0"), "$3\r\nold\r\n");
    EXPECT_EQ(stored(), before);
}

TEST_F(FunctionRunnerTest, ACutOrChangedFileIsFound) {
    start();
    load(connect(), library("lib", "f", "return 1"));
    stop();
    const std::string good = stored();
    for (size_t size = 0; size < good.size(); ++size) {
        put(good.substr(0, size));
        const auto loaded = load_function_file(*disk, config->text("dir"));
        ASSERT_FALSE(loaded) << size;
        EXPECT_EQ(loaded.error().kind, ErrorKind::corrupt);
    }
    for (size_t at = 0; at < good.size(); ++at) {
        std::string changed = good;
        changed[at] ^= 4;
        put(changed);
        EXPECT_FALSE(load_function_file(*disk, config->text("dir"))) << at;
    }
    put(good);
    EXPECT_EQ(load_function_file(*disk, config->text("dir"))->size(), 1U);
}

TEST_F(FunctionRunnerTest, ReplacingMovesFunctionsBetweenLibraries) {
    start();
    auto& client = connect();
    load(client, library("a", "f", "return 'a'"));
    load(client, library("b", "g", "return 'b'"));
    const std::string a = library("a", "g", "return 'a now'"), b = library("b", "f", "return 'b now'");
    EXPECT_EQ(client(words({"FUNCTION", "RESTORE", dump_functions({a, b}, false), "REPLACE"})), "+OK\r\n");
    EXPECT_EQ(client("FCALL f 0"), "$5\r\nb now\r\n");
}

// ---- a script that takes long

TEST_F(FunctionRunnerTest, OthersAreServedAndMayStopWhatTakesLong) {
    start({"--busy-reply-threshold", "0"});
    auto& busy = connect();
    auto& other = connect();
    other("SET k v");
    std::vector<std::string> replies;
    const std::vector<std::string> lines = {"PING",     "GET k",         "FCALL f 0",
                                            "SHUTDOWN", "FUNCTION KILL", "SCRIPT KILL"};
    hosts[0]->meanwhile = [&] {
        if (replies.size() == lines.size()) return true;
        other.client->input().append(lines[replies.size()] + "\r\n");
        other.client->on_input();
        workers[0]->end_turn();
        replies.push_back(other.take());
        return true;
    };
    const std::string reply = busy(words({"EVAL", "while true do end", "0"}));
    EXPECT_TRUE(reply.starts_with("-ERR Script killed by user")) << reply;
    const std::string is_busy =
        "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n";
    EXPECT_EQ(replies,
              (std::vector<std::string>{"+PONG\r\n", is_busy, is_busy, is_busy, is_busy, "+OK\r\n"}));
    EXPECT_EQ(other("GET k"), "$1\r\nv\r\n");
    EXPECT_EQ(busy("GET k"), "$1\r\nv\r\n");
}

TEST_F(FunctionRunnerTest, WhatHasWrittenIsNotStopped) {
    start({"--busy-reply-threshold", "0"});
    auto& busy = connect();
    auto& other = connect();
    std::string reply;
    hosts[0]->meanwhile = [&] {
        other.client->input().append("SCRIPT KILL\r\n");
        other.client->on_input();
        workers[0]->end_turn();
        reply = other.take();
        return true;
    };
    EXPECT_EQ(
        busy(words(
            {"EVAL", "redis.call('set', 'k', 1) for i = 1, 1e6 do end return redis.call('get', 'k')", "0"})),
        "$1\r\n1\r\n");
    EXPECT_TRUE(reply.starts_with("-UNKILLABLE ")) << reply;
}

TEST_F(FunctionRunnerTest, OnOtherThreadsOnlyThoseWhoNeedItsKeysAreTurnedAway) {
    start({"--busy-reply-threshold", "0"}, 2);
    auto& busy = connect(0);
    auto& other = connect(1);
    std::vector<std::string> replies;
    hosts[0]->meanwhile = [&] {
        if (replies.size() == 2) return false;
        other.send_only(replies.empty() ? "SET free 1\r\n" : "SET held 1\r\n");
        workers[1]->begin_turn();
        workers[1]->on_timer();
        if (std::exchange(other.port.woken, false)) other.client->resume();
        workers[1]->end_turn();
        replies.push_back(other.take());
        return true;
    };
    busy(words({"EVAL", "while true do end", "1", "held"}));
    ASSERT_EQ(replies.size(), 2U);
    EXPECT_EQ(replies[0], "+OK\r\n");
    EXPECT_TRUE(replies[1].starts_with("-BUSY ")) << replies[1];
}

}  // namespace
}  // namespace torc
