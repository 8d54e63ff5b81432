#include "health/diagnosis.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace torc {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string healthy_info(std::string_view more = "") {
    const std::string text = fmt::format(
        "torc_version:1\npassword_required:1\nlast_backup_age_seconds:9\nsetting_databases:16\n{}", more);
    return fmt::format("${}\r\n{}\r\n", text.size(), text);
}

class DiagnosisTest : public testing::Test {
  protected:
    void form(size_t count, size_t factor = 3, std::string_view info = "") {
        survey_ = {};
        survey_.is_cluster = true;
        survey_.replication_factor = factor;
        for (size_t i = 0; i < count; ++i) {
            SurveyedNode& node = survey_.nodes.emplace_back();
            node.address = fmt::format("host{}:1", i);
            node.clock_offset_ms = 0;
            node.take_answer(healthy_info(info));
        }
    }
    void lose(size_t index) {
        survey_.nodes[index].contact = SurveyedNode::Contact::silent;
        survey_.nodes[index].info.clear();
    }
    bool survives() const { return diagnose(survey_).survival == Survival::yes; }
    std::string found() const {
        std::string text;
        for (const HealthFinding& one : diagnose(survey_).findings)
            text += fmt::format("{} {};", kSeverityNames[std::to_underlying(one.severity)],
                                kHealthCheckNames[std::to_underlying(one.check)]);
        return text;
    }

    Survey survey_;
};

TEST_F(DiagnosisTest, AMajorityOfTheCopiesMustRemain) {
    // Nodes, replication factor, and the failures that they tolerate.
    constexpr std::array<size_t, 3> kRings[] = {{1, 3, 0}, {2, 3, 0}, {3, 3, 1}, {5, 3, 1},
                                                {5, 1, 0}, {5, 2, 0}, {4, 5, 1}, {5, 5, 2}};
    for (const auto& [count, factor, tolerated] : kRings) {
        form(count, factor);
        for (size_t lost = 0; lost < count; lose(lost++)) {
            EXPECT_EQ(survives(), lost < tolerated) << count << " " << factor << " " << lost;
            EXPECT_EQ(found().contains("critical copies"), lost >= tolerated);
        }
    }
}

TEST_F(DiagnosisTest, TheFactorNeedsAsManyNodes) {
    form(3, 5);
    EXPECT_EQ(found(), "warning copies;");
    form(5, 5);
    EXPECT_EQ(found(), "");
}

TEST_F(DiagnosisTest, ASpareIsNoCopy) {
    form(5);
    survey_.nodes[3].holds_keys = survey_.nodes[4].holds_keys = false;
    lose(4);
    EXPECT_TRUE(survives());
    lose(0);
    EXPECT_FALSE(survives());
}

TEST_F(DiagnosisTest, LevelsCountUnlessAllKeysAreLinearizable) {
    for (const char* level : {"setting_write-consistency:one", "setting_write-consistency:all",
                              "setting_read-consistency:all", "setting_read-consistency:local_quorum"}) {
        form(4, 3, level);
        survey_.nodes[3].datacenter = "far";
        EXPECT_FALSE(survives()) << level;
        survey_.is_all_linearizable = true;
        EXPECT_TRUE(survives()) << level;
    }
    form(4, 3, "setting_write-consistency:all\nsetting_sloppy-quorum:yes");
    EXPECT_TRUE(survives());
}

TEST_F(DiagnosisTest, AGrownRingHasNoFallbackReplicas) {
    form(6, 3, "setting_write-consistency:all\nsetting_sloppy-quorum:yes\nring_has_grown:1");
    EXPECT_FALSE(survives());
    EXPECT_EQ(found(), "critical consistency;");
    form(6, 3, "setting_write-consistency:quorum\nsetting_sloppy-quorum:yes\nring_has_grown:1");
    EXPECT_TRUE(survives());
}

TEST_F(DiagnosisTest, EachFaultHasItsFinding) {
    constexpr std::pair<std::string_view, std::string_view> kCases[] = {
        {"", ""},
        {"unsettled_shards:1", "critical copies;warning members;"},
        {"linearizable_groups_amnesiac:1", "critical copies;warning members;"},
        {"linearizable_groups_without_leader:1", "critical members;"},
        {"aof_last_write_status:err", "critical copies;critical disk;"},
        {"log_failing:1", "critical copies;critical disk;"},
        {"import_left_out_keys:1", "warning import;"},
        {"import_left_out_other:1", "warning import;"},
        {"members_relayed:1", "warning members;"},
        {"has_cluster_seeds:1", ""},
        {"has_cluster_seeds:0", "warning seeds;"},
        {"redis_git_sha1:other", "warning versions;"},
        {"setting_databases:4", "warning settings;"},
        {"setting_sentinel-port:set", "warning settings;"},
        {"setting_key-policy:a replication-factor=1", "warning consistency;"},
        {"clock_skew_ms:-9223372036854775807", "warning clocks;"},
        {"disk_free_bytes:1000000000\nlog_bytes:5000000000", ""},
        {"disk_free_bytes:1000000000\nlog_bytes:6000000000", "warning disk;"},
        {"node_id:a\ndamaged_reads:1", "warning damage;"},
        {"maxmemory:100\nused_memory:99\nmaxmemory_policy:allkeys-lru", ""},
        {"maxmemory_effective:100\nused_memory:99", "warning memory;"},
        {"maxmemory_effective:100\nused_memory:99\nmemory_only:1", "critical memory;"},
        {"aof_enabled:0", "warning persistence;"},
        {"maxmemory:900000000\ntotal_system_memory:1000000000", "warning memory;"},
        {"connected_clients:95\nmaxclients:100", "warning clients;"},
        {"password_required:0", "warning password;"},
        {"last_backup_age_seconds:-1", "warning backup;"},
        {"last_backup_age_seconds:100000", "warning backup;"},
        {"backup_gap_age_seconds:-1", ""},
        {"backup_gap_age_seconds:0\nbackup_gap_until_time:9223372036854775807", "warning backup;"},
        {"backup_gap_age_seconds:100000", ""},
        {"last_backup_time:1000\nlog_retention_oldest_time:1001", ""},
        {"last_backup_time:1000\nlog_retention_oldest_time:2000", "warning backup;"},
        {"last_backup_time:1000\nlog_retention_oldest_time:2000\nbackup_leases:1", ""},
        {"restore_waiting_prefixes:1", "critical consistency;"},
    };
    for (const auto& [info, expected] : kCases) {
        form(3);
        survey_.nodes[1].take_answer(healthy_info(info));
        EXPECT_EQ(found(), expected) << info;
    }
}

TEST_F(DiagnosisTest, TheOddClockIsBlamedEvenOnTheFirstNode) {
    form(3);
    survey_.nodes[1].clock_offset_ms = survey_.nodes[2].clock_offset_ms = 2000;
    ASSERT_EQ(found(), "warning clocks;");
    EXPECT_THAT(diagnose(survey_).findings[0].nodes, ElementsAre("host0:1"));
}

TEST_F(DiagnosisTest, ARuleIsNamedIfItsSlotMakesSomeNodesMuchFuller) {
    const auto place = [&](int in_slot, int spread, std::string_view pattern = "app:*", size_t nodes = 5) {
        form(nodes, 3, fmt::format("keys_held:{}", spread));
        survey_.rules = SlotRules(
            reply_tree(fmt::format("%1\r\n+rules\r\n*1\r\n%2\r\n+keys\r\n+{}\r\n+slot\r\n:7\r\n", pattern)));
        for (size_t i = 0; i < 3; ++i)
            survey_.nodes[i].take_answer(healthy_info(fmt::format(
                "keys_held:{}\nlargest_slot:7\nlargest_slot_keys:{}", in_slot + spread, in_slot)));
        return found();
    };
    EXPECT_EQ(place(9'999, 0), "");
    EXPECT_EQ(place(20'000, 20'000), "");
    EXPECT_EQ(place(20'000, 0, "tag"), "");  // its keys would stay together without the rule
    EXPECT_EQ(place(20'000, 0, "app:*", 3), "");
    ASSERT_EQ(place(20'000, 19'000), "warning colocation;");
    const HealthFinding finding = diagnose(survey_).findings[0];
    EXPECT_THAT(finding.problem, HasSubstr(R"(rule "app:*": most of the node's keys are in slot 7)"));
    EXPECT_THAT(finding.remedy, HasSubstr(R"(TORC.RING COLOCATE REMOVE "app:*")"));
    EXPECT_THAT(finding.nodes, ElementsAre("host0:1", "host1:1", "host2:1"));
}

TEST_F(DiagnosisTest, ItSaysWhatItCouldNotCheck) {
    form(3);
    survey_.nodes[1].info.erase("password_required");
    EXPECT_TRUE(survives());
    lose(2);
    survey_.nodes[2].take_answer("-NOPERM no\r\n");
    EXPECT_EQ(found(), "unchecked members;unchecked settings;");
    EXPECT_EQ(diagnose(survey_).survival, Survival::unknown);
}

TEST_F(DiagnosisTest, TextFromNodesStaysText) {
    form(3);
    survey_.nodes[1].take_answer(healthy_info("setting_databases:\x1b[2J\r\"{}"));
    EXPECT_THAT(diagnose(survey_).as_text(), HasSubstr(R"(\x1b[2J\x0d"{})"));
    EXPECT_THAT(diagnose(survey_).as_json(), HasSubstr(R"(\\x1b[2J\\x0d\"{})"));
}

TEST(SurveyTest, ANewNodeAtAMembersAddressIsNoticed) {
    const std::vector<std::string> replies = {
        healthy_info("node_id:a"), "%1\r\n+members\r\n*1\r\n%1\r\n+id\r\n+old\r\n",
        "*2\r\n%3\r\n+id\r\n+old\r\n+client\r\n+host:1\r\n+state\r\n+down\r\n"
        "%3\r\n+id\r\n+new\r\n+client\r\n+host:1\r\n+state\r\n+alive\r\n",
        "-ERR unknown subcommand\r\n"};
    EXPECT_THAT(diagnose(Survey::begin(replies).value()).as_json(), HasSubstr("a node with another id"));
}

TEST(SurveyTest, ARefusedRingIsNotTakenForASingleServer) {
    std::vector<std::string> replies = {healthy_info("cluster_enabled:0\nnode_id:a"), "-NOPERM no\r\n",
                                        "-NOPERM no\r\n", "-NOPERM no\r\n"};
    EXPECT_EQ(diagnose(Survey::begin(replies).value()).survival, Survival::unknown);
    for (const char* other : {"+redis_version:7\r\n", "-NOPERM no\r\n", "*0\r\n", "junk"}) {
        replies[0] = other;
        EXPECT_FALSE(Survey::begin(replies)) << other;
    }
}

}  // namespace
}  // namespace torc
