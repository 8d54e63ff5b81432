#include "consensus/state/messages.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "base/random/rng.h"

namespace torc::consensus {
namespace {

using namespace std::string_view_literals;

constexpr uint64_t kEpoch = 300;
constexpr Term kTerm{kEpoch, 7, 0xfedcba9876543210}, kOlder{2, 900, 5};

std::string encoded(const Message& message, uint64_t epoch = kEpoch) {
    std::string bytes;
    encode_message(bytes, epoch, message);
    return bytes;
}

Append two_entries() {
    return {kTerm, 40, 3, 2, true, {kOlder, 41}, kTerm, 0, 0, "\0\3abc"sv};
}

std::vector<Message> samples() {
    return {PreVote{kTerm, {kOlder, 9}, true, false, true, false},
            VoteRequest{kTerm},
            Vote{kTerm, {kOlder, 9}, true},
            Refusal{kOlder},
            two_entries(),
            Report{kTerm, {kTerm, 50}, 1, 49, 3, 2, 77, true, false},
            TransferOrder{kTerm, {}},
            RecoveryTarget{kTerm, 77, 50},
            Inquiry{kTerm, 40},
            Resignation{kTerm},
            CampaignOrder{kTerm},
            LeaderLeaseRequest{kTerm, 900},
            LeaderLeaseGrant{kTerm, 900}};
}

TEST(ConsensusMessages, EveryKindComesBackAsItWasSent) {
    std::set<size_t> kinds;
    for (const Message& message : samples()) {
        const std::string bytes = encoded(message);
        const Envelope envelope = decode_message(bytes).value_or(Envelope{});
        EXPECT_EQ(encoded(envelope.message, envelope.epoch), bytes);
        kinds.insert(envelope.message.index());
    }
    EXPECT_EQ(kinds.size(), std::variant_size_v<Message>);
}

TEST(ConsensusMessages, AnAppendHasTheDocumentedBytes) {
    const Append append{{1, 2, 3}, 4, 5, 6, true, {{1, 2, 3}, 7}, {1, 2, 3}, 0, 0, "\1x"};
    EXPECT_EQ(encoded(append, 1),
              "\4\1"
              "\1\2\3\0\0\0\0\0\0\0"
              "\4\5\6\1"
              "\0\7"
              "\0"
              "\0\0"
              "\1x"sv);
}

TEST(ConsensusMessages, CutOrPaddedMessagesAreRefused) {
    for (const Message& message : samples()) {
        const std::string bytes = encoded(message);
        // An Append ends with its entries, and the bus frame guards its length.
        const size_t fixed = bytes.size() - (std::holds_alternative<Append>(message) ? 5 : 0);
        for (size_t size = 0; size < fixed; ++size) EXPECT_FALSE(decode_message(bytes.substr(0, size)));
        EXPECT_FALSE(decode_message(bytes + '\1'));
    }
}

TEST(ConsensusMessages, ContradictionsAreRefused) {
    const auto is_refused = [](auto change) {
        Append append = two_entries();
        change(append);
        return !decode_message(encoded(append));
    };
    EXPECT_FALSE(is_refused([](Append&) {}));
    EXPECT_TRUE(is_refused([](Append& append) { append.bytes = "\5abc"; }));
    EXPECT_TRUE(is_refused([](Append& append) { append.offset = 1; }));
    EXPECT_TRUE(is_refused([](Append& append) { append.entry_size = 4; }));
    EXPECT_TRUE(is_refused([](Append& append) { ++append.entry_term.round; }));
    EXPECT_TRUE(is_refused([](Append& append) { append.entry_term = {}; }));
    EXPECT_TRUE(is_refused([](Append& append) { append.previous.number = UINT64_MAX; }));
    EXPECT_FALSE(decode_message(encoded(VoteRequest{kTerm}, kEpoch - 1)));
    EXPECT_FALSE(decode_message(encoded(Refusal{kTerm}, kEpoch - 1)));
    EXPECT_FALSE(decode_message(encoded(Inquiry{}, 0)));
    EXPECT_FALSE(decode_message(encoded(Report{kTerm, {kTerm, 5}, 0, 6, 0, 0, 0, false, false})));
    EXPECT_FALSE(decode_message("\x0b\1"));
}

TEST(ConsensusMessages, DamagedBytesAreRefusedOrMakeAValidMessage) {
    Rng rng(1);
    for (const Message& message : samples()) {
        for (int i = 0; i < 1000; ++i) {
            std::string bytes = encoded(message);
            for (uint64_t n = 1 + rng.below(3); n > 0; --n) {
                bytes[rng.below(bytes.size())] = static_cast<char>(rng.next());
            }
            const std::optional<Envelope> envelope = decode_message(bytes);
            EXPECT_TRUE(!envelope || decode_message(encoded(envelope->message, envelope->epoch)));
        }
    }
}

}  // namespace
}  // namespace torc::consensus
