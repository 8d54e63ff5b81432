#include "node/local/pubsub/tracking_table.h"

#include <algorithm>
#include <set>

#include "base/buffer.h"
#include "commands/acl/user_table.h"
#include "commands/client_state.h"
#include "commands/command_table.h"
#include "keyspace/cluster_state/tracking_peers.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/client_registry.h"
#include "resp/reply.h"

namespace torc {

void TrackingTable::begin(ClientState& client) {
    const std::lock_guard guard(mutex_);
    const bool broadcasts = client.tracking.broadcasts;
    tracking_.insert_or_assign(client.id, broadcasts);
    std::erase_if(listeners_, [&](const auto& one) { return one.second == client.id; });
    if (broadcasts)
        for (const std::string& prefix : client.tracking.prefixes) listeners_.emplace(prefix, client.id);
    client.tracking.on = true;
    const ClientCore& core = clients_.core_of(client);
    if (core.feeder != nullptr) return;  // the node's own connections get no invalidations
    update_interest();
    if (core.thread.subscriptions != nullptr) core.thread.subscriptions->on_tracking(core);
}

/// On a cluster the flag also depends on the clients of other nodes.
void TrackingTable::update_interest() {
    if (peers_ != nullptr)
        peers_->has_clients(!tracking_.empty());
    else if (tracking_.empty())
        interests_.fetch_and(~static_cast<unsigned>(KeyNews::kChanges));
    else
        interests_.fetch_or(KeyNews::kChanges);
}

void TrackingTable::end(ClientState& client) {
    if (!client.tracking.on.exchange(false)) return;
    ++client.tracking.period;
    const std::lock_guard guard(mutex_);
    tracking_.erase(client.id);
    std::erase_if(listeners_, [&](const auto& one) { return one.second == client.id; });
    if (!tracking_.empty()) return;
    update_interest();
    forget_all();
}

void TrackingTable::ran(ClientState& client, const CommandSpec& spec, Args args, bool inside_another) {
    note_own_write(client, spec, args);
    // A script's reads are tracked through the commands that it runs.
    if ((spec.flags & kReadonly) != 0 && !runs_lua(spec) && client.tracking.keeps_reads()) {
        std::vector<KeyPosition> positions;
        find_keys(spec, args, positions);
        for (const KeyPosition& position : positions) {
            const std::string_view key = args[static_cast<size_t>(position.index)];
            // On a cluster, routes() has registered all but the undeclared keys of a script.
            if (remember(client, key) && inside_another && peers_ != nullptr)
                merge_filter_.note_late_reader(key);
        }
    }
    if (!inside_another) end_command(client, spec);
}

void TrackingTable::end_command(ClientState& client, const CommandSpec& spec) {
    if (!client.in_multi && (spec.flags & kKeepsCaching) == 0)
        client.tracking.caching = TrackingChoice::Caching::unsaid;
}

void TrackingTable::note_own_write(const ClientState& client, const CommandSpec& spec, Args args) {
    if (!client.tracking.no_loop || (spec.flags & kWrite) == 0) return;
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    for (const KeyPosition& position : positions) {
        const std::string_view key = args[static_cast<size_t>(position.index)];
        Part& part = part_of(key);
        const std::lock_guard guard(part.mutex);
        const auto found = part.readers.find(key);
        if (found == part.readers.end()) continue;
        const auto own = std::ranges::find(found->second, client.id, &Reader::client);
        if (own != found->second.end()) own->outlasts_own_change = false;
    }
}

void TrackingTable::expect_own_writes(const ClientState& client, const CommandSpec& spec, Args args) {
    if (!client.tracking.no_loop || (spec.flags & (kWrite | kRunsCommands)) == 0) return;
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    for (const KeyPosition& position : positions)
        merge_filter_.expect(args[static_cast<size_t>(position.index)]);
}

void TrackingTable::routes(ClientState& client, const CommandSpec& spec, Args args, bool is_alone) {
    if (is_alone) note_own_write(client, spec, args);
    if (!client.tracking.keeps_reads() && !client.tracking.no_loop) return;
    if (runs_queue(spec)) {
        for (const QueuedCommand& queued : client.queue)
            routes(client, *queued.spec,
                   std::vector<std::string_view>(queued.words.begin(), queued.words.end()), false);
        return;
    }
    expect_own_writes(client, spec, args);
    if (!client.tracking.keeps_reads() || (spec.flags & (kReadonly | kRunsCommands)) == 0) return;
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    for (const KeyPosition& position : positions) remember(client, args[static_cast<size_t>(position.index)]);
}

bool TrackingTable::remember(const ClientState& client, std::string_view key) {
    const Reader reader{client.id, client.tracking.period, client.tracking.no_loop};
    Part& part = part_of(key);
    {
        const std::lock_guard guard(part.mutex);
        auto found = part.readers.find(key);
        if (found == part.readers.end()) {
            found = part.readers.emplace(std::string(key), std::vector<Reader>()).first;
            keys_.fetch_add(1, std::memory_order_relaxed);
        }
        if (const auto known = std::ranges::find(found->second, client.id, &Reader::client);
            known != found->second.end()) {
            *known = reader;
            return false;
        }
        found->second.push_back(reader);
        items_.fetch_add(1, std::memory_order_relaxed);
    }
    make_room();
    return true;
}

void TrackingTable::set_most_keys(uint64_t max_keys) {
    max_keys_ = max_keys;
    make_room();
}

void TrackingTable::make_room() {
    const uint64_t max_keys = max_keys_.load(std::memory_order_relaxed);
    while (max_keys != 0 && keys() > max_keys) {
        Part& part = parts_[next_part_.fetch_add(1, std::memory_order_relaxed) % kParts];
        std::string key;
        {
            const std::lock_guard guard(part.mutex);
            if (part.readers.empty()) continue;
            key = part.readers.begin()->first;
        }
        invalidate_for_readers(key, 0);
    }
}

void TrackingTable::forget_all() {
    for (Part& part : parts_) {
        const std::lock_guard guard(part.mutex);
        for (const auto& [key, readers] : part.readers)
            items_.fetch_sub(readers.size(), std::memory_order_relaxed);
        keys_.fetch_sub(part.readers.size(), std::memory_order_relaxed);
        part.readers.clear();
    }
}

void TrackingTable::tell(std::span<const KeyChange> changes, uint64_t by) {
    using What = KeyChange::What;
    bool any = false;
    for (const KeyChange& change : changes) {
        if (change.what == What::missed || change.what == What::named) continue;
        if (change.what == What::flushed) return invalidate_all();
        invalidate_for_readers(change.key, by);
        any = true;
    }
    if (any) invalidate_by_prefix(changes, by);
}

void TrackingTable::tell_changed(std::span<const std::string_view> keys, uint64_t by) {
    if (!any()) return;
    std::vector<KeyChange> changes;
    for (const std::string_view key : keys)
        changes.push_back({KeyChange::What::changed, 0, std::string(key)});
    tell(changes, by);
}

void TrackingTable::tell_merges(int64_t now_ns) {
    for (MergeFilter::Merge& merge : merge_filter_.take_ready(now_ns)) {
        const KeyChange change{KeyChange::What::changed, 0, std::move(merge.key)};
        invalidate_for_readers(change.key, merge.exempt_client, true);
        invalidate_by_prefix({&change, 1}, merge.exempt_client);
    }
}

bool TrackingTable::any() const {
    const std::lock_guard guard(mutex_);
    return !tracking_.empty();
}

bool TrackingTable::has_no_loop(uint64_t client) {
    bool no_loop = false;
    if (client != 0)
        clients_.visit(client, [&](ClientCore& core) { no_loop = core.state->tracking.no_loop; });
    return no_loop;
}

void TrackingTable::invalidate_for_readers(std::string_view key, uint64_t by, bool is_merge) {
    std::vector<Reader> readers;
    Part& part = part_of(key);
    {
        const std::lock_guard guard(part.mutex);
        const auto found = part.readers.find(key);
        if (found == part.readers.end()) return;
        readers.swap(found->second);
        const auto own = std::ranges::find(readers, by, &Reader::client);
        const bool keeps_own = own != readers.end() && (is_merge || own->outlasts_own_change);
        if (keeps_own) {
            found->second.push_back(*own);
        } else {
            part.readers.erase(found);
            keys_.fetch_sub(1, std::memory_order_relaxed);
        }
        items_.fetch_sub(readers.size() - (keeps_own ? 1 : 0), std::memory_order_relaxed);
    }
    const std::vector<std::string_view> keys = {key};
    for (const Reader& reader : readers) send(reader, &keys, by);
}

void TrackingTable::invalidate_by_prefix(std::span<const KeyChange> changes, uint64_t by) {
    const std::lock_guard guard(mutex_);
    for (const auto& [prefix, client] : listeners_) {
        std::set<std::string_view> keys;
        for (const KeyChange& change : changes)
            if (change.what != KeyChange::What::missed && change.key.starts_with(prefix))
                keys.insert(change.key);
        std::vector<std::string_view> list(keys.begin(), keys.end());
        if (!list.empty()) keep_readable(client, list);
        if (!list.empty()) send({client, kAnyPeriod}, &list, by);
    }
}

void TrackingTable::keep_readable(uint64_t client, std::vector<std::string_view>& keys) {
    UserTable::Rules rules;
    clients_.visit(client, [&](ClientCore& core) {
        const std::lock_guard guard(core.state->names_mutex);
        rules = users_.find(core.state->user);
    });
    std::erase_if(keys, [&](std::string_view key) { return rules == nullptr || !rules->may_read(key); });
}

void TrackingTable::invalidate_all() {
    forget_all();
    const std::lock_guard guard(mutex_);
    for (const auto& [client, broadcasts] : tracking_) send({client, kAnyPeriod}, nullptr, 0);
}

size_t TrackingTable::prefixes() const {
    const std::lock_guard guard(mutex_);
    std::set<std::string_view> different;
    for (const auto& [prefix, client] : listeners_) different.insert(prefix);
    return different.size();
}

void TrackingTable::send(Reader reader, const std::vector<std::string_view>* keys, uint64_t by) {
    const uint64_t client = reader.client;
    uint64_t target = 0;
    clients_.visit(client, [&](ClientCore& core) {
        const TrackingChoice& choice = core.state->tracking;
        const bool is_own_change = client == by && choice.no_loop;
        const bool is_current = reader.period == kAnyPeriod || reader.period == choice.period;
        if (!choice.on || !is_current || is_own_change) return;
        const uint64_t redirect = choice.redirect;
        target = redirect != 0 ? redirect : client;
    });
    if (target == 0) return;
    const bool redirected = target != client;
    const bool sent = clients_.visit(target, [&](ClientCore& core) {
        const int protocol = core.state->protocol.load(std::memory_order_relaxed);
        // In RESP2 only a subscribed target of REDIRECT can receive invalidations.
        if (protocol != 3 && (!redirected || !is_listening(*core.state))) return;
        Buffer bytes;
        ReplyWriter writer(bytes, protocol);
        writer.push(protocol == 3 ? 2 : 3);
        writer.bulk(protocol == 3 ? "invalidate" : "message");
        if (protocol != 3) writer.bulk("__redis__:invalidate");
        if (keys == nullptr) {
            writer.null();
        } else {
            writer.array(keys->size());
            for (const std::string_view key : *keys) writer.bulk(key);
        }
        core.inbox->post(bytes.view());
    });
    if (sent) return;
    clients_.visit(client, [&](ClientCore& core) {
        core.state->tracking.is_broken = true;
        if (core.state->protocol != 3) return;
        Buffer bytes;
        ReplyWriter writer(bytes, 3);
        writer.push(2);
        writer.bulk("tracking-redir-broken");
        writer.integer(static_cast<int64_t>(target));
        core.inbox->post(bytes.view());
    });
}

}  // namespace torc
