#include "verify/reply_meaning.h"

#include <gtest/gtest.h>

namespace torc::verify {
namespace {

RequestResult interpreted(const DataModel& model, std::string_view kind, std::string_view bytes) {
    std::vector<ReplyTree> replies;
    while (!bytes.empty()) bytes.remove_prefix(parse_reply(bytes, replies.emplace_back()));
    return interpret_replies(*model.find(kind), replies);
}

Effect effect_of_transaction(std::string_view kind, const std::string& exec_reply) {
    return interpreted(kAccountsModel, kind, "+OK\r\n+QUEUED\r\n+QUEUED\r\n" + exec_reply).effect;
}

TEST(ReplyMeaning, RepliesBecomeNumbers) {
    EXPECT_EQ(interpreted(kRegisterModel, "set", "+OK\r\n").reply, Numbers{kOk});
    EXPECT_EQ(interpreted(kRegisterModel, "read-all", "$-1\r\n").reply, Numbers{kNil});
    EXPECT_EQ(interpreted(kRegisterModel, "read-all", "$2\r\n1x\r\n").reply, Numbers{kOtherText});
    EXPECT_EQ(interpreted(kQueueModel, "blocking-pop", "*2\r\n$1\r\nk\r\n$3\r\n007\r\n").reply, Numbers{7});
    EXPECT_EQ(interpreted(kQueueModel, "blocking-pop", "*-1\r\n").reply, Numbers{kNil});
    EXPECT_EQ(interpreted(kHashModel, "read-all", "*2\r\n$1\r\n9\r\n$1\r\n3\r\n").reply, (Numbers{3, 9}));
}

TEST(ReplyMeaning, OnlyKnownRefusalsCountAsNotApplied) {
    EXPECT_EQ(interpreted(kRegisterModel, "set", "-NOREPLICAS too few\r\n").effect, Effect::not_applied);
    EXPECT_EQ(interpreted(kRegisterModel, "set", "-INDOUBT maybe\r\n").effect, Effect::unknown);
    EXPECT_EQ(interpreted(kRegisterModel, "set", "-ERR anything\r\n").effect, Effect::unknown);
}

TEST(ReplyMeaning, ExecDecidesATransaction) {
    EXPECT_EQ(effect_of_transaction("transfer", "-INDOUBT\r\n"), Effect::unknown);
    EXPECT_EQ(effect_of_transaction("transfer", "*2\r\n:1\r\n-INDOUBT\r\n"), Effect::unknown);
    EXPECT_EQ(effect_of_transaction("transfer", "*2\r\n-OOM\r\n-OOM\r\n"), Effect::not_applied);
    EXPECT_EQ(effect_of_transaction("watched-transfer", "*-1\r\n"), Effect::not_applied);
    // The checker rejects these two replies.
    EXPECT_EQ(effect_of_transaction("transfer", "*2\r\n:1\r\n-OOM\r\n"), Effect::applied);
    EXPECT_EQ(effect_of_transaction("transfer", "*-1\r\n"), Effect::applied);
    const RequestResult aborted =
        interpreted(kAccountsModel, "transfer", "+OK\r\n-LOADING\r\n+QUEUED\r\n-EXECABORT\r\n");
    EXPECT_EQ(aborted.effect, Effect::not_applied);
    EXPECT_EQ(aborted.error, "LOADING");
    EXPECT_EQ(error_kind("EXECABORT Transaction discarded because of: NOREPLICAS too few"), "NOREPLICAS");
    EXPECT_EQ(error_kind("EXECABORT Transaction discarded because of: Any reason"), "EXECABORT");
}

}  // namespace
}  // namespace torc::verify
