#include "cluster/member_keys.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr uint8_t kKeysUpgrading = 1;  // a flag of the file

bool is_known_member(const BusMembers& members, NodeId node) {
    return std::ranges::find(members.known, node) != members.known.end();
}

bool is_ring_member(const BusMembers& members, NodeId node) {
    return std::ranges::find(members.in_ring, node) != members.in_ring.end();
}

void write_bus_key(WireWriter& out, const BusKey& key) {
    for (const uint8_t byte : key) out.u8(byte);
}

BusKey read_bus_key(WireReader& in) {
    BusKey key;
    for (uint8_t& byte : key) byte = in.u8();
    return key;
}

}  // namespace

MemberKeys::MemberKeys(Disk& disk, std::string directory, const BusKey& private_key)
    : disk_(disk), directory_(std::move(directory)), own_(private_key) {}

Result<std::unique_ptr<MemberKeys>> MemberKeys::open(Disk& disk, const std::string& directory,
                                                     const BusMembers& members, const BusKey& fresh_key) {
    std::unique_ptr<MemberKeys> keys(new MemberKeys(disk, directory, fresh_key));
    const auto bytes = load_cluster_file(disk, directory, kKeysFileName);
    if (bytes && keys->decode(*bytes)) return keys;
    if (bytes || bytes.error().kind == ErrorKind::corrupt) {
        log_warning("{}/{} is damaged and is replaced: this node and its peers must admit each other again",
                    directory, kKeysFileName);
    } else if (bytes.error().kind == ErrorKind::not_found) {
        keys->is_upgrading_ = !(members.has_ring ? members.in_ring : members.known).empty();
    } else {
        return fail(bytes.error());
    }
    ++keys->changes_;
    if (auto saved = keys->save(); !saved) return fail(saved.error());
    return keys;
}

bool MemberKeys::is_upgrading() const {
    const std::lock_guard guard(mutex_);
    return is_upgrading_;
}

bool MemberKeys::recognizes(const BusApplicant& peer, const BusMembers& members) const {
    // A new node that joins a cluster of an earlier release has only the operator's word for its seeds.
    if (!peer.key && peer.is_seed && !members.has_ring) return true;
    if (!is_known_member(members, peer.node)) return false;
    const std::lock_guard guard(mutex_);
    const auto kept = keys_.find(peer.node);
    return kept == keys_.end() ? is_upgrading_ : kept->second == peer.key;
}

bool MemberKeys::may_lack_voucher(NodeId node, const BusMembers& members) const {
    const std::lock_guard guard(mutex_);
    return is_ring_member(members, node) && !keys_.contains(node) &&
           std::ranges::any_of(members.in_ring,
                               [&](NodeId other) { return unable_to_vouch_.contains(other); });
}

void MemberKeys::note_admitted(const BusApplicant& peer, const BusMembers& members) {
    const std::lock_guard guard(mutex_);
    const bool joins_upgrade = peer.key ? peer.is_upgrading && members.in_ring.empty() : !members.has_ring;
    if (joins_upgrade && !std::exchange(is_upgrading_, true)) ++changes_;
    if (!peer.key || !is_known_member(members, peer.node)) return;
    if (std::exchange(keys_[peer.node], *peer.key) != *peer.key) ++changes_;
    if (peer.version < bus_since::kMemberKeys)
        unable_to_vouch_.insert(peer.node);
    else
        unable_to_vouch_.erase(peer.node);
}

std::vector<std::string> MemberKeys::key_requests(const BusMembers& members) const {
    const std::lock_guard guard(mutex_);
    std::vector<std::string> requests;
    for (const NodeId node : members.in_ring) {
        if (keys_.contains(node)) continue;
        WireWriter request;
        request.u64(node);
        requests.push_back(request.take());
    }
    return requests;
}

/// A request is a member's id, and the answer is that id and the key.
std::optional<std::string> MemberKeys::on_key_message(std::string_view payload, const BusMembers& members) {
    const std::lock_guard guard(mutex_);
    WireReader in(payload);
    const NodeId node = in.u64();
    if (in.finished() && keys_.contains(node)) {
        WireWriter answer;
        answer.u64(node);
        write_bus_key(answer, keys_.at(node));
        return answer.take();
    }
    const BusKey key = read_bus_key(in);
    if (in.finished() && is_ring_member(members, node) && keys_.emplace(node, key).second) ++changes_;
    return std::nullopt;
}

void MemberKeys::update(const BusMembers& members) {
    const std::lock_guard guard(mutex_);
    changes_ += std::erase_if(keys_, [&](const auto& kept) { return !is_known_member(members, kept.first); });
    const auto has_key = [&](NodeId node) { return keys_.contains(node); };
    if (!is_upgrading_ || members.in_ring.empty() || !std::ranges::all_of(members.in_ring, has_key)) return;
    is_upgrading_ = false;
    ++changes_;
    log_notice("Bus: all members have presented their keys, so nodes are no longer admitted by id alone");
}

bool MemberKeys::is_saved() const {
    const std::lock_guard guard(mutex_);
    return changes_ == saved_changes_;
}

Result<void> MemberKeys::save() {
    std::unique_lock lock(mutex_);
    const uint64_t changes = changes_;
    if (changes == saved_changes_) return {};
    const std::string bytes = encode();
    lock.unlock();
    if (auto stored = store_cluster_file(disk_, directory_, kKeysFileName, bytes, Readers::owner); !stored)
        return stored;
    lock.lock();
    saved_changes_ = changes;
    return {};
}

std::string MemberKeys::encode() const {
    WireWriter out;
    write_bus_key(out, own_.private_key());
    out.u8(is_upgrading_ ? kKeysUpgrading : 0);
    for (const auto& [node, key] : keys_) {
        out.u64(node);
        write_bus_key(out, key);
    }
    return out.take();
}

/// False: the bytes are malformed, and nothing has changed.
bool MemberKeys::decode(std::string_view bytes) {
    WireReader in(bytes);
    const BusKey private_key = read_bus_key(in);
    const uint8_t flags = in.u8();
    std::map<NodeId, BusKey> keys;
    while (in.ok() && in.left() != 0) {
        const NodeId node = in.u64();
        keys[node] = read_bus_key(in);
    }
    if (!in.ok()) return false;
    own_ = BusKeyPair(private_key);
    is_upgrading_ = (flags & kKeysUpgrading) != 0;
    keys_ = std::move(keys);
    return true;
}

}  // namespace torc
