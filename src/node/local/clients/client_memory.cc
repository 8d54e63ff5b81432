#include "node/local/clients/client_memory.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/memory/allocator.h"
#include "commands/acl/user_table.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/client_registry.h"
#include "node/local/clients/cross_shard_command.h"
#include "node/local/clients/key_waits.h"

namespace torc {
namespace {

bool has_address_limit() {
    static const bool has_limit = heap_address_limit_bytes().has_value();
    return has_limit;
}

/// A large buffer's spare room is left out: doubling has only reserved it, or it is given back soon. Under an
/// rlimit it counts, since it takes address space.
size_t buffer_footprint(const Buffer& buffer) {
    const size_t used = buffer.size() + ClientCore::kLargeRead;
    if (buffer.capacity() <= used) return buffer.capacity();
    return has_address_limit() ? buffer.capacity() : used;
}

size_t words_footprint(const std::vector<std::string>& words) {
    size_t bytes = 0;
    for (const std::string& word : words) bytes += word.size() + sizeof(std::string);
    return bytes;
}

size_t client_footprint(const ClientCore& client) {
    const ClientState& state = *client.state;
    const CrossShardCommand* const transaction = client.cluster.command.transaction.get();
    return sizeof(ClientCore) + sizeof(ClientState) + buffer_footprint(client.input) +
           buffer_footprint(client.output) + client.replies->bytes() + words_footprint(client.retry) +
           (client.key_wait == nullptr ? 0 : words_footprint(client.key_wait->words)) +
           (state.queue.empty() ? 0 : state.queued_bytes) + state.channel_bytes + state.watched_bytes +
           words_footprint(state.tracking.prefixes) + state.name.size() + state.library_name.size() +
           state.library_version.size() + (transaction == nullptr ? 0 : transaction->footprint());
}

/// Replication and the bus have limits of their own.
bool counts_as_client(const ClientState& client) {
    return !client.follows.load(std::memory_order_relaxed) && client.source_epoch == 0;
}

}  // namespace

bool is_evictable(const ClientState& client) {
    return counts_as_client(client) && !client.no_evict.load(std::memory_order_relaxed) &&
           client.user != kPeerUser;
}

void ClientMemory::update(ClientCore& client) {
    if (client.feeder != nullptr) return;
    const size_t bytes = client_footprint(client);
    client.state->total_memory.store(bytes, std::memory_order_relaxed);
    set_counted(client, counts_as_client(*client.state) ? bytes : 0);
}

void ClientMemory::remove(ClientCore& client) {
    set_counted(client, 0);
}

void ClientMemory::set_counted(ClientCore& client, uint64_t bytes) {
    // Usually nothing has changed, and the threads don't touch the shared sum. A decrease wraps around.
    if (bytes != client.counted_bytes)
        total_bytes_.fetch_add(bytes - std::exchange(client.counted_bytes, bytes), std::memory_order_relaxed);
}

void ClientMemory::keep_automatic_limit(const std::vector<ClientCore*>& updated) {
    if (!live_.has_automatic_limit()) return;
    const auto limit = static_cast<size_t>(live_.maxmemory_bytes.load()) / (has_address_limit() ? 4 : 2);
    const auto exceeds = [&](const ClientCore* client) {
        return client->counted_bytes > ClientCore::kLargeRead && total_bytes_ > limit + client->counted_bytes;
    };
    if (std::ranges::any_of(updated, exceeds)) evict(limit);
}

void ClientMemory::evict(size_t limit) {
    // Two threads at once would each close clients for the same excess.
    const std::lock_guard guard(evicting_);
    std::vector<std::pair<uint64_t, uint64_t>> candidates;  // bytes and id
    uint64_t staying = 0;
    clients_.for_each([&](ClientState& client) {
        if (!counts_as_client(client) || client.closed_for != Excess::none) return;
        const uint64_t bytes = client.total_memory.load(std::memory_order_relaxed);
        staying += bytes;
        const std::lock_guard names(client.names_mutex);
        if (is_evictable(client)) candidates.emplace_back(bytes, client.id);
    });
    if (staying <= limit) return;
    std::ranges::sort(candidates, std::greater{});
    for (const auto& [bytes, id] : candidates) {
        clients_.visit(id, [](ClientCore& client) { client.close_for(Excess::client_memory); });
        staying -= bytes;
        if (staying <= limit) break;
    }
}

void ClientMemory::reset_counts() {
    for (std::atomic<uint64_t>& count : closed_) count = 0;
}

}  // namespace torc
