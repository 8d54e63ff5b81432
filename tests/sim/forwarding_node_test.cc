// The statistics, logs and node commands of a node that forwards its clients' commands.
#include "node/local/core/node_core.h"
#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

/// Forming a cluster takes most of the time, so one test runs all checks.
class ForwardingNode : public ClusterModesFixture {
  protected:
    static auto has(const std::string& pattern) { return testing::ContainsRegex(pattern); }

    void run_workload() {
        const std::string sha =
            ask(b_, "SCRIPT LOAD \"redis.pcall('lpop', KEYS[1]) return redis.call('get', KEYS[1])\"")
                .substr(5, 40);
        const Connection client = connect(b_);
        write(client, {"CLIENT SETNAME app", "SET {t}a 1", "LPUSH {t}a x", "MULTI", "INCR {t}a", "EXEC",
                       "EVALSHA " + sha + " 1 {t}a", "MGET {t}a b c d", "BLPOP {t}jobs 0"});
        cluster_.run_for(500 * kMs);
        EXPECT_EQ(ask(b_, "RPUSH {t}jobs job"), ":1\r\n");
        EXPECT_THAT(read(client), testing::EndsWith(bulk("job")));
    }

    void expect_commands_on_their_clients_node() {
        const Connection near = connect(b_), far = connect(a_);
        ask(near, {"CONFIG SET slowlog-log-slower-than 0", "MONITOR"});
        ask(far, {"CONFIG SET slowlog-log-slower-than 0", "MONITOR"});
        run_workload();
        EXPECT_THAT(*near.received,
                    has("\"SET\".*LPUSH.*MULTI.*INCR.*EXEC.*EVALSHA.*lua. \"lpop.*lua. \"get.*"
                        "MGET\" \".t.a\" \"b\" \"c\" \"d\".*BLPOP.*RPUSH"));
        EXPECT_EQ(std::ranges::count(*near.received, '\n'), 13);
        EXPECT_EQ(*far.received, "");
        EXPECT_THAT(ask(b_, "SLOWLOG GET 20"), has("MGET.*EVALSHA.*lpop.*INCR.*LPUSH.*app"));
        EXPECT_THAT(ask(a_, "SLOWLOG GET 20"), testing::Not(has("bus:0")));
    }

    void expect_each_command_counted_once() {
        const std::string sections = "INFO stats commandstats errorstats latencystats";
        const std::string info = ask(b_, sections);
        for (const std::string name :
             {"set", "lpush", "incr", "exec", "evalsha", "lpop", "get", "mget", "blpop"})
            EXPECT_THAT(info,
                        testing::AllOf(has("cmdstat_" + name + ":calls=1,"), has("usec_" + name + ":")));
        for (const char* const line :
             {"cmdstat_lpush:[^\r]*failed_calls=1", "cmdstat_lpop:[^\r]*failed_calls=1",
              "errorstat_WRONGTYPE:count=2\r", "keyspace_hits:2\r", "keyspace_misses:3\r"})
            EXPECT_THAT(info, has(line));
        for (const unsigned other : {a_, c_})
            EXPECT_THAT(ask(other, sections),
                        testing::Not(has(
                            "cmdstat_(s|l|e|g|b|mget|incr)[^l]|errorstat_|keyspace_(hits|misses):[1-9]")));
    }

    void expect_denials_in_the_own_log() {
        ask(connect(b_),
            {"ACL SETUSER u on nopass ~* +eval", "AUTH u any", "EVAL \"redis.call('get', KEYS[1])\" 1 {t}a"});
        EXPECT_THAT(ask(b_, "ACL LOG"), has("lua.*get"));
        EXPECT_EQ(ask(a_, "ACL LOG"), "*0\r\n");
    }

    void expect_node_commands_to_stay() {
        const Connection client = connect(b_);
        EXPECT_THAT(ask(client, {"WATCH {t}n", "SET {t}n 0", "MULTI", "CLIENT SETNAME no", "INCR {t}n",
                                 "EXEC", "CLIENT GETNAME"}),
                    testing::EndsWith("*-1\r\n$-1\r\n"));
        EXPECT_THAT(ask(client, {"MULTI", "CLIENT SETNAME me", "INCR {t}n", "CLIENT PAUSE 60000 WRITE",
                                 "INCR {t}n", "EXEC", "CLIENT GETNAME", "INCR {t}n"}),
                    testing::EndsWith("*4\r\n+OK\r\n:1\r\n+OK\r\n:2\r\n" + bulk("me")));
        EXPECT_EQ(ask(c_, "INCR {t}n"), ":3\r\n");
        EXPECT_EQ(ask(b_, "GET {t}n"), bulk("3"));
        ask(b_, "CLIENT UNPAUSE");
        EXPECT_EQ(read(client), ":4\r\n");
    }

    void expect_debug_to_run_within_its_transaction() {
        EXPECT_THAT(ask(connect(b_), {"MULTI", "SET {t}o 1", "DEBUG OBJECT {t}o", "DEL {t}o", "EXEC"}),
                    has("\\*3\r\n.OK\r\n.Value at[^\r]*encoding:int[^\r]*\r\n:1\r\n"));
        EXPECT_THAT(ask(connect(b_), {"MULTI", "SET {t}o 1", "DEBUG POPULATE 9", "EXEC"}),
                    has("\\*2\r\n.OK\r\n-ERR DEBUG POPULATE"));
    }

    void expect_to_wait_for_a_paused_coordinator() {
        ask(a_, "CLIENT PAUSE 3000 WRITE");
        EXPECT_EQ(ask(b_, "INCR {t}paused"), ":1\r\n");
    }

    void expect_a_script_without_writes_to_pass_a_pause() {
        const std::string sha = ask(b_, "SCRIPT LOAD \"#!lua flags=no-writes\\nreturn 5\"").substr(5, 40);
        ask(a_, "CLIENT PAUSE 60000 WRITE");
        EXPECT_EQ(ask(b_, "EVALSHA " + sha + " 1 {t}a"), ":5\r\n");
        ask(a_, "CLIENT UNPAUSE");
    }

    void expect_the_coordinator_to_refuse_what_it_has_removed() {
        RenamedCommands& renamed = cluster_.machine(a_).process->node().core().renamed;
        renamed = *RenamedCommands::parse("debug");
        EXPECT_THAT(ask(connect(b_), {"MULTI", "SET {t}o 1", "DEBUG OBJECT {t}o", "EXEC"}),
                    has("-EXECABORT"));
        renamed = {};
    }

    void expect_limits_to_reach_the_coordinator() {
        EXPECT_EQ(ask(connect(b_), {"CONFIG SET zset-max-ziplist-entries 0 timeout 77", "ZADD {t}z 1 m",
                                    "OBJECT ENCODING {t}z"}),
                  "+OK\r\n:1\r\n" + bulk("skiplist"));
        EXPECT_THAT(ask(a_, "CONFIG GET timeout"), testing::EndsWith(bulk("0")));
        EXPECT_THAT(ask(connect(b_), {"MULTI", "CONFIG SET hll-sparse-max-bytes 9", "EXEC"}),
                    testing::EndsWith("*1\r\n+OK\r\n"));
        EXPECT_THAT(ask(c_, "CONFIG GET hll-sparse-max-bytes"), testing::EndsWith(bulk("9")));
    }

    void expect_evalsha_to_stay_evalsha() {
        const std::string sha = ask(b_, "SCRIPT LOAD \"return 7\"").substr(5, 40);
        const std::string evalsha = "EVALSHA " + sha + " 1 {t}a";
        const Connection client = connect(b_), monitor = connect(b_);
        ask(monitor, {"CONFIG RESETSTAT", "ACL SETUSER app on nopass ~* +@all -eval", "MONITOR"});
        EXPECT_EQ(ask(client, {"AUTH app any", evalsha, "MULTI", evalsha, "EXEC"}),
                  "+OK\r\n:7\r\n+OK\r\n+QUEUED\r\n*1\r\n:7\r\n");
        EXPECT_THAT(*monitor.received, has("MULTI.*EVALSHA\" \"" + sha));
        EXPECT_THAT(ask(b_, "INFO commandstats"), has("cmdstat_evalsha:calls=2,"));
        EXPECT_THAT(ask(client, {"evAL \"return 7\" 1 {t}a"}), testing::StartsWith("-NOPERM"));
    }

    void expect_remote_refusals_to_count_as_rejected() {
        auto& limit = cluster_.machine(a_).process->node().config().live.max_entry_bytes;
        const int64_t usual = limit.exchange(8);
        EXPECT_THAT(ask(b_, "APPEND {t}s 123456789"), has("^-ERR entry is larger"));
        limit.store(usual);
        EXPECT_THAT(ask(b_, "INFO commandstats"),
                    has("cmdstat_append:calls=0,[^\r]*rejected_calls=1,failed_calls=0"));
    }

    void expect_a_wait_to_be_unblocked(unsigned machine) {
        const Connection client = connect(machine);
        const std::string id = std::to_string(std::stoull(ask(client, {"CLIENT ID"}).substr(1)));
        EXPECT_EQ(ask(client, {"SET {t}w 1", "WAIT 3 0", "WAIT 3 0"}), "+OK\r\n");
        EXPECT_THAT(ask(machine, "INFO clients"), has("blocked_clients:1\r"));
        EXPECT_EQ(ask(machine, "CLIENT UNBLOCK " + id), ":1\r\n");
        EXPECT_EQ(read(client), ":2\r\n");
        EXPECT_EQ(ask(machine, "CLIENT UNBLOCK " + id + " ERROR"), ":1\r\n");
        EXPECT_THAT(read(client), testing::StartsWith("-UNBLOCKED"));
        EXPECT_EQ(ask(machine, "CLIENT UNBLOCK " + id), ":0\r\n");
    }

    void expect_a_woken_command_to_count_once() {
        const Connection waiter = connect(a_), monitor = connect(a_);
        ask(monitor, {"CONFIG RESETSTAT", "MONITOR"});
        EXPECT_EQ(ask(waiter, {"BLPOP {t}woken 0"}), "");
        ask(b_, "RPUSH {t}woken job");
        EXPECT_THAT(read(waiter), testing::EndsWith(bulk("job")));
        EXPECT_THAT(*monitor.received, testing::AllOf(has("BLPOP"), testing::Not(has("BLPOP.*BLPOP"))));
        EXPECT_THAT(ask(a_, "INFO commandstats"), has("cmdstat_blpop:calls=1,"));
    }

    void expect_a_replica_to_count_its_changes() {
        const auto unsaved = [this] {
            const std::string info = ask(b_, "INFO persistence"), field = "rdb_changes_since_last_save:";
            return std::stoull(info.substr(info.find(field) + field.size()));
        };
        const auto before = unsaved();
        EXPECT_EQ(ask(b_, "SET {t}d 1"), "+OK\r\n");
        EXPECT_EQ(unsaved(), before + 1);
    }
};

TEST_P(ForwardingNode, AnswersForItsOwnClients) {
    expect_commands_on_their_clients_node();
    expect_each_command_counted_once();
    expect_denials_in_the_own_log();
    expect_node_commands_to_stay();
    expect_debug_to_run_within_its_transaction();
    expect_to_wait_for_a_paused_coordinator();
    expect_a_script_without_writes_to_pass_a_pause();
    expect_the_coordinator_to_refuse_what_it_has_removed();
    expect_limits_to_reach_the_coordinator();
    expect_evalsha_to_stay_evalsha();
    expect_remote_refusals_to_count_as_rejected();
    for (const unsigned machine : {a_, b_}) expect_a_wait_to_be_unblocked(machine);
    expect_a_woken_command_to_count_once();
    expect_a_replica_to_count_its_changes();
    EXPECT_THAT(ask(b_, "SCRIPT KILL"), testing::StartsWith("-NOTBUSY"));
}

INSTANTIATE_TEST_SUITE_P(Modes, ForwardingNode,
                         testing::Values(ClusterMode{false, true, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
