// What the handshake tells a gate about the peer, and what becomes of the gate's answer.
#include "cluster/wire/bus_gate.h"

#include <gtest/gtest.h>

#include "cluster/wire/bus_frame.h"
#include "cluster/wire/bus_handshake.h"

namespace torc {
namespace bus_gate_test {

struct RecordingGate final : BusGate {
    RecordingGate(uint8_t key, std::vector<std::string> passwords)
        : own{.keys = BusKeyPair(BusKey{0, key}), .passwords = std::move(passwords)} {}
    BusCredentials credentials() const override { return own; }
    BusRefusal admit(const BusApplicant& peer) override {
        asked.push_back(peer);
        return answer;
    }
    std::vector<std::string> key_requests() const override { return {}; }
    std::optional<std::string> on_key_message(std::string_view) override { return std::nullopt; }
    void on_tick() override {}

    BusCredentials own;
    BusRefusal answer = BusRefusal::none;
    std::vector<BusApplicant> asked;
};

/// A whole handshake between nodes 1 and 2.
struct Link {
    Link(BusGate* dialling, BusGate* accepting, const BusHello& first = {.node = 1})
        : dialler(BusRole::dialler, first, "", 0, dialling),
          acceptor(BusRole::acceptor, {.node = 2}, "", 0, accepting) {
        Buffer forth, back;
        for (int round = 0; round < 4; ++round) {
            dialler.step(back, forth);
            acceptor.step(forth, back);
        }
    }
    BusHandshake dialler, acceptor;
};

TEST(BusGate, BothEndsLearnTheKeyAndWhetherAPasswordIsShared) {
    for (const bool shared : {true, false}) {
        RecordingGate one(1, {"a", "b"}), two(2, {"c", shared ? "b" : "d"});
        two.own.is_upgrading = true;
        EXPECT_EQ(Link(&one, &two).dialler.state(), BusHandshake::State::done);
        EXPECT_EQ(one.asked.at(0).key, two.own.keys.public_key());
        EXPECT_EQ(two.asked.at(0).key, one.own.keys.public_key());
        EXPECT_EQ(one.asked[0].knows_password, shared);
        EXPECT_EQ(two.asked[0].knows_password, shared);
        EXPECT_TRUE(one.asked[0].is_seed && one.asked[0].is_upgrading);
        EXPECT_FALSE(two.asked[0].is_seed || two.asked[0].is_upgrading);
    }
}

TEST(BusGate, MorePasswordsThanAMessageHoldsDoNoHarm) {
    std::vector<std::string> many;
    for (size_t i = 0; i < 2 * kMostBusPasswords; ++i) many.push_back(std::to_string(i));
    RecordingGate one(1, many), two(2, many);
    EXPECT_EQ(Link(&one, &two).dialler.state(), BusHandshake::State::done);
    EXPECT_TRUE(two.asked.at(0).knows_password);
}

TEST(BusGate, ARefusedDiallerGetsTheReasonAndNoProof) {
    RecordingGate one(1, {}), two(2, {"a"});
    two.answer = BusRefusal::password;
    const Link link(&one, &two);
    EXPECT_EQ(link.dialler.reason(), BusRefusal::password);
    EXPECT_TRUE(one.asked.empty());
}

TEST(BusGate, AReleaseWithoutKeysGetsOnlyMessagesThatItKnows) {
    RecordingGate gate(1, {"a"});
    EXPECT_EQ(Link(nullptr, &gate).dialler.state(), BusHandshake::State::done);
    EXPECT_EQ(Link(&gate, nullptr).dialler.state(), BusHandshake::State::done);
    for (const BusApplicant& peer : gate.asked) EXPECT_FALSE(peer.key || peer.knows_password);
    gate.answer = BusRefusal::password;
    EXPECT_EQ(Link(nullptr, &gate).dialler.reason(), BusRefusal::secret);
}

TEST(BusGate, ShowingAPublicKeyIsNotEnough) {
    RecordingGate gate(2, {});
    const BusHello hello{.node = 1, .key = BusKeyPair(BusKey{0, 1}).public_key()};
    EXPECT_EQ(Link(nullptr, &gate, hello).acceptor.state(), BusHandshake::State::failed);

    // The right form and the right proof of the (empty) secret, but no private key.
    BusHandshake acceptor(BusRole::acceptor, {.node = 2}, "", 0, &gate);
    Buffer input, output;
    append_bus_frame(input, encode_bus_hello(hello));
    acceptor.step(input, output);
    const BusProof proof = prove_bus_link("", BusRole::dialler, encode_bus_hello(hello),
                                          first_bus_frame(output.view(), kMaxBusHello).payload);
    append_bus_frame(input, encode_bus_proofs({.secret = proof, .key = proof}));
    EXPECT_EQ(acceptor.step(input, output), BusHandshake::State::failed);
    EXPECT_EQ(acceptor.reason(), BusRefusal::malformed);
    EXPECT_TRUE(gate.asked.empty());
}

TEST(BusGate, AKeyOfSmallOrderGivesNoSharedSecret) {
    EXPECT_FALSE(BusKeyPair(BusKey{0, 1}).shared_secret(BusKey{}));
}

TEST(BusGate, ProofsOfAWrongLengthAreMalformed) {
    const std::string bytes = encode_bus_proofs({.passwords = std::vector<BusProof>(kMostBusPasswords)});
    for (size_t size = 0; size <= bytes.size(); ++size)
        EXPECT_EQ(decode_bus_proofs(bytes.substr(0, size)).has_value(), size >= 66 && size % 32 == 2) << size;
    EXPECT_FALSE(decode_bus_proofs(bytes + std::string(32, 'x')));
}

}  // namespace bus_gate_test
}  // namespace torc
