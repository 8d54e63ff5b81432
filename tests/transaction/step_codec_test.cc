#include "transaction/step_codec.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

template <class Decode, class Encode>
void expect_only_whole_bytes_decode(const std::string& bytes, const Decode& decode, const Encode& encode) {
    ASSERT_TRUE(decode(bytes));
    EXPECT_EQ(encode(*decode(bytes)), bytes);
    for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode(bytes.substr(0, size))) << size;
    EXPECT_FALSE(decode(bytes + "xx"));
}

TEST(StepCodec, ReadsWhatItWritesAndNothingShorterOrLonger) {
    const ShardStep step{.kind = StepKind::lock,
                         .shard = 1023,
                         .is_linearizable = true,
                         .attempt = {7, 8},
                         .keys = {{"a", true, {1, 300}, KeyVersion{1, 2, 3}}, {"b"}},
                         .payload = "payload",
                         .listings = {{3, "x*"}, {0, std::nullopt}},
                         .moves_keys = true,
                         .ring_epoch = 9,
                         .age = {-5, 6},
                         .primary = 12,
                         .extends = true,
                         .is_first_lock = true};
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

TEST(StepCodec, OptionsFollowWhatOlderNodesRead) {
    const std::string_view names[] = {"a"};
    const ShardStep plain{.kind = StepKind::validate, .keys = {{"a"}}};
    ShardStep step = plain;
    step.is_under_locks = step.has_dots = true;
    step.age = {5, 6};
    EXPECT_TRUE(encode_step(step).starts_with(encode_step(plain)));
    const ShardStep read = decode_step(encode_step(step), names).value();
    EXPECT_TRUE(read.is_under_locks && read.has_dots && !read.takes_gate && read.age == step.age);

    const StepReply with_dot{.cells = {{.version = {}}, {.version = {}, .dot = "dot"}}};
    EXPECT_EQ(decode_step_reply(encode_step_reply(with_dot)).value().cells.back().dot, "dot");
}

TEST(StepCodec, APartHasOneKeyAndACursor) {
    const std::string_view names[] = {"a"};
    const ShardStep step{.kind = StepKind::stage, .keys = {{"a"}}, .cursor = 300};
    EXPECT_EQ(decode_step(encode_step(step), names).value().cursor, 300U);
    EXPECT_FALSE(decode_step(encode_step({.kind = StepKind::stage}), {}));
    EXPECT_EQ(decode_step_reply(encode_step_reply({.cursor = 9})).value().cursor, 9U);
}

TEST(StepCodec, RefusesAShardThatDoesNotExist) {
    EXPECT_FALSE(decode_step(encode_step({.shard = kShards}), {}));
    EXPECT_FALSE(decode_commit_record(encode_commit_record({{kShards, {}, ""}})));
}

}  // namespace
}  // namespace torc
