#include "tools/scaled_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "base/random/secure_random.h"
#include "base/types.h"
#include "cluster/wire/slots.h"
#include "health/slot_rules.h"
#include "tools/command.h"

namespace torc {
namespace {

constexpr const char* kLeadKey = "torc:autoscale";
constexpr const char* kStepKey = "torc:autoscale:step";
constexpr std::chrono::seconds kNodeTimeout{5};
constexpr size_t kMaxSeeds = 3;

ScalingNode::Role role_in(const std::string& text) {
    using Role = ScalingNode::Role;
    if (text == "member") return Role::member;
    if (text == "joining") return Role::joining;
    return text == "leaving" ? Role::leaving : Role::outside;
}

SlotShare largest_share_of(const std::vector<double>& by_slot, const SlotRules& rules) {
    const double sum = std::reduce(by_slot.begin(), by_slot.end());
    if (sum == 0) return {};
    const auto largest = std::ranges::max_element(by_slot);
    const auto slot = largest - by_slot.begin();
    const SlotRules::Description rule = rules.describe(slot);
    return {
        *largest / sum,
        rule.name.empty() ? "" : fmt::format("Slot {} has the keys of {}. {}", slot, rule.name, rule.remedy)};
}

}  // namespace

ScaledCluster::ScaledCluster(std::vector<std::string> addresses, std::string user, ServerOptions options)
    : configured_(std::move(addresses)), user_(std::move(user)), options_(std::move(options)) {
    own_mark_ = secure_random_hex(16);
}

Result<void> ScaledCluster::connect() {
    std::vector<std::string> all = configured_;
    all.insert(all.end(), known_.begin(), known_.end());
    Error last;
    for (size_t i = 0; i < all.size(); ++i) {
        const auto address = options_.address(all[next_ % all.size()]);
        if (!address) return fail(address.error());
        auto pipe = connect_as(user_, *address, kNodeTimeout);
        if (pipe) {
            pipe_ = std::make_unique<CommandPipe>(std::move(*pipe));
            return {};
        }
        last = pipe.error();
        ++next_;
    }
    return fail(last);
}

Result<ReplyTree> ScaledCluster::ask(const CommandPipe::Words& words) {
    if (pipe_ == nullptr)
        if (auto connected = connect(); !connected) return fail(connected.error());
    auto reply = pipe_->call(words);
    if (reply) return reply;
    if (reply.error().kind == ErrorKind::refused)
        return fail(ErrorKind::refused, fmt::format("{}: {}", words[0], reply.error().message));
    pipe_ = nullptr;
    ++next_;
    return reply;
}

Result<bool> ScaledCluster::hold_lead(int64_t for_ms) {
    const std::string ms = std::to_string(for_ms);
    const auto taken = ask({"SET", kLeadKey, own_mark_, "NX", "PX", ms});
    if (!taken) return fail(taken.error());
    if (!taken->is_null) return true;
    const auto holder = ask({"GET", kLeadKey});
    if (!holder) return fail(holder.error());
    if (holder->text != own_mark_) return false;
    const auto renewed = ask({"PEXPIRE", kLeadKey, ms});
    return renewed ? Result<bool>(renewed->number() == 1) : fail(renewed.error());
}

double ScaledCluster::forwarded_rate(const std::string& node, double forwards_received) {
    const Forwards now{forwards_received, std::chrono::steady_clock::now()};
    const Forwards before = std::exchange(forwards_.try_emplace(node, now).first->second, now);
    if (now.received <= before.received) return 0;  // a restart resets the counter
    return (now.received - before.received) / std::chrono::duration<double>(now.at - before.at).count();
}

Result<void> ScaledCluster::ask_node(ScalingNode& node, ScalingStatus& status) {
    const auto reply = ask({"TORC.ON", node.id, "INFO", "default", "doctor"});
    if (!reply) return fail(reply.error());
    const auto field = [&](std::string_view name) {
        return static_cast<double>(info_number(reply->text, name));
    };
    const double limit = field("maxmemory");
    const double memory = limit != 0 ? limit : field("total_system_memory");
    const double stored = field("log_bytes") + field("table_bytes");
    const double disk = reply->text.contains("\ndisk_free_bytes:") ? stored + field("disk_free_bytes") : 0;
    node.load = field("instantaneous_ops_per_sec") + forwarded_rate(node.id, field("forwards_received"));
    node.memory = memory == 0 ? 0 : field("used_memory") / memory;
    node.disk = disk == 0 ? 0 : stored / disk;
    node.hints = static_cast<uint64_t>(field("hints_pending"));
    node.retains_log = field("log_retention_oldest_time") != 0;
    node.backup_runs = field("backup_leases") != 0;
    node.last_backup_ms = info_number(reply->text, "last_backup_time") * 1000;
    node.has_redis_replica = field("redis_replicas") != 0;
    node.allows_transactions = field("members_have_transactions") != 0;
    node.wants_one_coordinator =
        field("configured_for_one_coordinator") != 0 || reply->text.contains("\nsetting_sentinel-port:set");
    status.has_grown |= field("ring_has_grown") != 0;
    return {};
}

Result<ScalingStatus> ScaledCluster::status() {
    const auto ring = ask({"TORC.RING"});
    if (!ring) return fail(ring.error());
    const auto members = ask({"TORC.MEMBERS"});
    if (!members) return fail(members.error());
    const auto note = ask({"GET", kStepKey});
    if (!note) return fail(note.error());
    ScalingStatus status;
    status.replicas = static_cast<unsigned>((*ring)["replication-factor"].number());
    status.has_one_coordinator = (*ring)["coordinators"].text == "one";
    status.is_provisional = (*ring)["mode"].text == "provisional";
    status.moving = !(*ring)["move"].is_null;
    if (!note->is_null) status.note = ScalingNote::parse(note->text);
    known_.clear();
    seeds_.clear();
    size_t seeds = 0;
    for (const ReplyTree& member : members->items) {
        ScalingNode node;
        node.id = member["id"].text;
        node.address = member["hostname"].text.empty() ? member["client"].text : member["hostname"].text;
        const std::string client = member["client"].text;
        const std::string by_name =
            member["hostname"].text + client.substr(std::min(client.rfind(':'), client.size()));
        for (const std::string& named : configured_) node.stays |= named == client || named == by_name;
        node.role = role_in(member["ring"].text);
        node.is_spare = std::ranges::count((*ring)["spares"].items, node.id, &ReplyTree::text) != 0;
        node.alive = member["state"].text == "alive";
        node.in_sync = member["unsettled-shards"].number() == 0;
        const bool in_ring = node.role != ScalingNode::Role::outside;
        if (in_ring && node.alive) {
            known_.push_back(client);
            if (seeds++ < kMaxSeeds) seeds_ += (seeds_.empty() ? "" : ",") + member["bus"].text;
        }
        if (node.alive && (in_ring || (status.note && status.note->node == node.id)))
            if (auto asked = ask_node(node, status); !asked) return fail(asked.error());
        status.nodes.push_back(std::move(node));
    }
    return status;
}

Result<void> ScaledCluster::measure_slots(ScalingStatus& status) {
    std::vector<double> keys(kSlots), recent_cpu_us(kSlots);
    slot_cpu_us_.resize(kSlots);
    for (const ScalingNode& node : status.nodes) {
        if (node.role == ScalingNode::Role::outside) continue;
        const auto rows = ask({"TORC.ON", node.id, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "16383"});
        // An older release or an ACL may refuse the command. The shares then stay unknown.
        if (!rows) return rows.error().kind == ErrorKind::refused ? Result<void>() : fail(rows.error());
        for (const ReplyTree& row : rows->items) {
            if (row.items.size() != 2) continue;
            const size_t slot = static_cast<size_t>(row.items[0].number()) % kSlots;
            const auto cpu_us = static_cast<double>(row.items[1]["cpu-usec"].number());
            keys[slot] = static_cast<double>(row.items[1]["key-count"].number());
            recent_cpu_us[slot] = std::max(0.0, cpu_us - std::exchange(slot_cpu_us_[slot], cpu_us));
        }
    }
    // The autoscaler's own lease is no load, even if it is all that the slots have seen.
    keys[key_slot(kLeadKey)] = std::max(0.0, keys[key_slot(kLeadKey)] - 1);
    recent_cpu_us[key_slot(kLeadKey)] = recent_cpu_us[key_slot(kStepKey)] = 0;
    const auto list = ask({"TORC.RING", "COLOCATE", "LIST"});
    if (!list && list.error().kind != ErrorKind::refused) return fail(list.error());
    const SlotRules rules = list ? SlotRules(*list) : SlotRules();
    status.largest_slot = largest_share_of(keys, rules);
    status.busiest_slot = largest_share_of(recent_cpu_us, rules);
    return {};
}

Result<bool> ScaledCluster::note(const ScalingNote& note) {
    const auto set = ask({"SET", kStepKey, note.text(), "NX"});
    return set ? Result<bool>(!set->is_null) : fail(set.error());
}

Result<void> ScaledCluster::erase_note() {
    const auto gone = ask({"DEL", kStepKey});
    return gone ? Result<void>() : fail(gone.error());
}

Result<void> ScaledCluster::shard() {
    const auto asked = ask({"TORC.RING", "COORDINATORS", "AUTO"});
    return asked ? Result<void>() : fail(asked.error());
}

Result<void> ScaledCluster::drain(const std::string& node) {
    const auto asked = ask({"TORC.ON", node, "TORC.DRAIN"});
    return asked ? Result<void>() : fail(asked.error());
}

Result<void> ScaledCluster::forget(const std::string& node, const ScalingStatus& status) {
    forwards_.erase(node);
    for (const ScalingNode& other : status.nodes) {
        if (other.id == node || !other.alive) continue;
        const auto asked = ask({"TORC.ON", other.id, "CLUSTER", "FORGET", node});
        // A node that has already forgotten it answers with an error.
        if (!asked && asked.error().kind != ErrorKind::refused) return fail(asked.error());
    }
    return {};
}

}  // namespace torc
