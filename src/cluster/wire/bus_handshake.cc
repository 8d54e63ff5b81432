#include "cluster/wire/bus_handshake.h"

#include <openssl/crypto.h>

#include <algorithm>

#include "base/check.h"
#include "cluster/wire/bus_frame.h"

namespace torc {
namespace {

bool proofs_equal(const BusProof& a, const BusProof& b) {
    return CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

/// These come from the gate, and releases without keys don't know them.
bool is_about_admission(BusRefusal reason) {
    return reason == BusRefusal::password || reason == BusRefusal::protected_mode;
}

}  // namespace

BusHandshake::BusHandshake(BusRole role, const BusHello& self, std::string secret, NodeId expected,
                           BusGate* gate, bool peer_is_local)
    : role_(role),
      self_(self),
      secret_(std::move(secret)),
      expected_(expected),
      gate_(gate),
      peer_is_local_(peer_is_local) {
    TORC_CHECK(self.node != 0 && self.version_min <= self.version_max);
    if (gate_ != nullptr) self_.key = credentials_.emplace(gate_->credentials()).keys.public_key();
}

BusHandshake::State BusHandshake::step(Buffer& input, Buffer& output) {
    if (awaiting_ == Awaiting::start) {
        awaiting_ = Awaiting::hello;
        if (role_ == BusRole::dialler) {
            own_hello_ = encode_bus_hello(self_);
            append_bus_frame(output, own_hello_);
        }
    }
    while (state_ == State::talking) {
        const BusFrame frame = first_bus_frame(input.view(), shared_ ? kMaxBusProofs : kMaxBusHello);
        if (frame.status == BusFrame::Status::incomplete) break;
        if (frame.status == BusFrame::Status::broken) {
            refuse(BusRefusal::malformed, output);
            break;
        }
        if (const auto refusal = decode_bus_refusal(frame.payload)) {
            state_ = State::failed;
            reason_ = *refusal;
            refused_by_peer_ = true;
        } else if (awaiting_ == Awaiting::hello) {
            on_hello(frame.payload, output);
        } else {
            on_proof(frame.payload, output);
        }
        input.consume(frame.size);
    }
    return state_;
}

void BusHandshake::on_hello(std::string_view payload, Buffer& output) {
    const auto hello = decode_bus_hello(payload);
    if (!hello) return refuse(BusRefusal::malformed, output);
    peer_ = *hello;
    peer_hello_ = payload;

    const auto version = common_bus_version(self_, peer_);
    if (!version) return refuse(BusRefusal::version, output);
    version_ = *version;

    if (role_ == BusRole::acceptor) {
        self_.lane = peer_.lane;
    } else if (peer_.lane != self_.lane) {
        return refuse(BusRefusal::malformed, output);
    }
    if (peer_.node == self_.node) return refuse(BusRefusal::myself, output);
    if (expected_ != 0 && peer_.node != expected_) return refuse(BusRefusal::stranger, output);
    const bool two_clusters =
        peer_.cluster_id != 0 && self_.cluster_id != 0 && peer_.cluster_id != self_.cluster_id;
    if (two_clusters && self_.lane != kControlLane) return refuse(BusRefusal::cluster, output);
    if (credentials_ && peer_.key) {
        shared_ = credentials_->keys.shared_secret(*peer_.key);
        if (!shared_) return refuse(BusRefusal::malformed, output);
    }

    if (role_ == BusRole::acceptor) {
        own_hello_ = encode_bus_hello(self_);
        append_bus_frame(output, own_hello_);
    } else {
        send_proof(output);
    }
    awaiting_ = Awaiting::proof;
}

void BusHandshake::on_proof(std::string_view payload, Buffer& output) {
    BusApplicant peer{.node = peer_.node,
                      .is_local = peer_is_local_,
                      .is_seed = role_ == BusRole::dialler && expected_ == 0,
                      .version = version_};
    BusRefusal refusal = check_proof(payload, peer);
    if (refusal == BusRefusal::none && gate_ != nullptr) refusal = gate_->admit(peer);
    if (refusal != BusRefusal::none) return refuse(refusal, output);
    if (role_ == BusRole::acceptor) send_proof(output);
    awaiting_ = Awaiting::nothing;
    state_ = State::done;
}

BusRefusal BusHandshake::check_proof(std::string_view payload, BusApplicant& peer) const {
    const BusRole sender = role_ == BusRole::dialler ? BusRole::acceptor : BusRole::dialler;
    if (!shared_) {
        const auto given = decode_bus_proof(payload);
        if (!given) return BusRefusal::malformed;
        return proofs_equal(*given, proof_of(sender, secret_)) ? BusRefusal::none : BusRefusal::secret;
    }
    const auto given = decode_bus_proofs(payload);
    if (!given) return BusRefusal::malformed;
    if (!proofs_equal(given->secret, proof_of(sender, secret_))) return BusRefusal::secret;
    if (!proofs_equal(given->key, proof_of(sender, *shared_))) return BusRefusal::malformed;
    peer.key = peer_.key;
    peer.knows_password = has_known_password(*given, sender);
    peer.is_upgrading = given->is_upgrading;
    return BusRefusal::none;
}

bool BusHandshake::has_known_password(const BusProofs& given, BusRole sender) const {
    if (!credentials_ || !shared_) return false;
    for (const std::string& password : credentials_->passwords) {
        const BusProof right = proof_of(sender, *shared_ + password);
        if (std::ranges::any_of(given.passwords,
                                [&](const BusProof& one) { return proofs_equal(one, right); }))
            return true;
    }
    return false;
}

void BusHandshake::send_proof(Buffer& output) const {
    if (!credentials_ || !shared_)
        return append_bus_frame(output, encode_bus_proof(proof_of(role_, secret_)));
    BusProofs proofs{credentials_->is_upgrading, proof_of(role_, secret_), proof_of(role_, *shared_)};
    // The shared secret is part of the key so that an eavesdropper can't test guesses of the password.
    for (const std::string& password : credentials_->passwords)
        if (proofs.passwords.size() < kMostBusPasswords)
            proofs.passwords.push_back(proof_of(role_, *shared_ + password));
    append_bus_frame(output, encode_bus_proofs(proofs));
}

BusProof BusHandshake::proof_of(BusRole sender, std::string_view secret) const {
    const bool dialled = role_ == BusRole::dialler;
    return prove_bus_link(secret, sender, dialled ? own_hello_ : peer_hello_,
                          dialled ? peer_hello_ : own_hello_);
}

void BusHandshake::refuse(BusRefusal reason, Buffer& output) {
    state_ = State::failed;
    reason_ = reason;
    // Who didn't even greet properly gets no byte.
    if (peer_hello_.empty()) return;
    const bool is_unknown_to_peer = !peer_.key && is_about_admission(reason);
    append_bus_frame(output, encode_bus_refusal(is_unknown_to_peer ? BusRefusal::secret : reason));
}

std::string BusHandshake::failure() const {
    std::string text(bus_refusal_text(reason_));
    if (reason_ == BusRefusal::password && !refused_by_peer_ && !peer_.key)
        return "it runs an earlier release, which can't prove the password. Upgrade it";
    if (reason_ == BusRefusal::version && !refused_by_peer_) {
        const auto range = [](const BusHello& hello) {
            return std::to_string(hello.version_min) + " to " + std::to_string(hello.version_max);
        };
        text += ": ours are " + range(self_) + ", the peer's " + range(peer_);
    }
    return refused_by_peer_ ? "refused by the peer: " + text : text;
}

}  // namespace torc
