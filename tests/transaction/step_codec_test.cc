#include "transaction/step_codec.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

template <class Decode, class Encode>
void expect_only_whole_bytes_decode(const std::string& bytes, const Decode& decode, const Encode& encode) {
    ASSERT_TRUE(decode(bytes));
    EXPECT_EQ(encode(*decode(bytes)), bytes);
    for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode(bytes.substr(0, size))) << size;
    EXPECT_FALSE(decode(bytes + "x"));
}

TEST(StepCodec, ReadsWhatItWritesAndNothingShorterOrLonger) {
    const ShardStep step{StepKind::lock,
                         1023,
                         true,
                         {7, 8},
                         {{"a", true, {1, 300}, KeyVersion{1, 2, 3}}, {"b"}},
                         "payload",
                         {{3, "x*"}, {0, std::nullopt}},
                         true,
                         9,
                         {-5, 6},
                         12,
                         true,
                         false,
                         true};
    const std::string_view names[] = {"a", "b"};
    expect_only_whole_bytes_decode(
        encode_step(step), [&](std::string_view bytes) { return decode_step(bytes, names); }, encode_step);
    const StepReply reply{
        StepStatus::committed,           "text", {{{4, 5, 6}, "cell", {{1, "page"}, {2, std::nullopt}}}},
        {{2, {{"k", ValueType::list}}}}, 9,      true};
    expect_only_whole_bytes_decode(encode_step_reply(reply), decode_step_reply, encode_step_reply);
    expect_only_whole_bytes_decode(encode_commit_record({{5, {"a", "b"}, "changes"}}), decode_commit_record,
                                   encode_commit_record);
}

TEST(StepCodec, RefusesAShardThatDoesNotExist) {
    EXPECT_FALSE(decode_step(encode_step({.shard = kShards}), {}));
    EXPECT_FALSE(decode_commit_record(encode_commit_record({{kShards, {}, ""}})));
}

}  // namespace
}  // namespace torc
