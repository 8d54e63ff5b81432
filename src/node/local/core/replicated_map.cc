#include "node/local/core/replicated_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/hashing/hash.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

/// A node may be down for this long and still learn of a removal.
constexpr uint64_t kRememberRemovedUs = 30ULL * 86400 * 1'000'000;
constexpr size_t kMaxEntryNameBytes = 1 << 20, kMaxEntryTextBytes = UINT32_MAX;

}  // namespace

// The format on disk and on the bus: digest, then for each name: name, stamp, 1 and text, or 0.

std::string ReplicatedMap::encode(const Entries& entries) const {
    WireWriter writer;
    writer.u64(digest());
    for (const auto& [name, entry] : entries) {
        writer.string(name);
        writer.u64(entry.stamp);
        writer.u8(entry.text ? 1 : 0);
        if (entry.text) writer.string(*entry.text);
    }
    return writer.take();
}

bool ReplicatedMap::is_forgotten(const Entry& entry) const {
    return !entry.text && entry.stamp + kRememberRemovedUs < now_us();
}

uint64_t ReplicatedMap::digest() const {
    uint64_t digest = 0;
    for (const auto& [name, entry] : entries_) {
        if (is_forgotten(entry)) continue;
        digest = hash64(name, digest + entry.stamp);
        if (entry.text) digest = hash64(*entry.text, digest);
    }
    return digest;
}

void ReplicatedMap::note(const std::string& name, std::optional<std::string> text) {
    const auto known = entries_.find(name);
    if (known != entries_.end() && known->second.text == text) return;
    note_anew(name, std::move(text));
}

void ReplicatedMap::note_anew(const std::string& name, std::optional<std::string> text) {
    latest_ = std::max(latest_ + 1, now_us());
    ++changes_;
    const Entry entry{latest_, std::move(text)};
    unsent_.insert_or_assign(name, entry);
    entries_.insert_or_assign(name, entry);
}

void ReplicatedMap::note_older(const std::string& name, std::string text) {
    Entry& entry = entries_[name];
    if (entry.text == text) return;
    entry = {entry.stamp + 1, std::move(text)};
    latest_ = std::max(latest_, entry.stamp);
    ++changes_;
}

/// Returns false if the entry is not newer than the local one.
bool ReplicatedMap::take(const std::string& name, Entry entry) {
    if (is_forgotten(entry)) return false;
    const auto known = entries_.find(name);
    if (known != entries_.end() && known->second >= entry) return false;
    latest_ = std::max(latest_, entry.stamp);
    adopt(name, entries_.insert_or_assign(name, std::move(entry)).first->second);
    return true;
}

std::string ReplicatedMap::take_updates(bool with_digest) {
    const std::lock_guard guard(mutex_);
    gather();
    const Entries updates = std::exchange(unsent_, {});
    return updates.empty() && !with_digest ? std::string() : encode(updates);
}

std::string ReplicatedMap::all_if_changed(uint64_t& changes_seen) {
    const std::lock_guard guard(mutex_);
    gather();
    return std::exchange(changes_seen, changes_) == changes_ ? std::string() : encode(entries_);
}

std::string ReplicatedMap::merge(std::string_view updates) {
    std::unique_lock lock(mutex_);
    gather();
    WireReader reader(updates);
    const uint64_t theirs = reader.u64();
    while (reader.ok() && reader.left() != 0) {
        const std::string name(reader.string(kMaxEntryNameBytes));
        Entry entry{reader.u64(), std::nullopt};
        if (reader.u8() != 0) entry.text = reader.string(kMaxEntryTextBytes);
        if (reader.ok() && take(name, std::move(entry))) ++changes_;
    }
    merged();
    std::string answer = theirs == digest() ? std::string() : encode(entries_);
    lock.unlock();
    after_merge();
    return answer;
}

bool ReplicatedMap::begin_store() {
    const std::lock_guard guard(mutex_);
    return changes_ != stored_changes_ && may_store() && !std::exchange(is_storing_, true);
}

Result<void> ReplicatedMap::write_changes() {
    const std::lock_guard writing(file_mutex_);
    std::string bytes;
    uint64_t changes = 0;
    {
        const std::lock_guard guard(mutex_);
        gather();
        if (changes_ == stored_changes_) return {};
        bytes = encode(entries_);
        changes = changes_;
    }
    auto stored = store_cluster_file(disk_, directory_, file_, bytes, readers_);
    if (stored)
        trouble_.over(fmt::format("the {} can be written again", what_));
    else
        trouble_.say(fmt::format("the {} can't be written: {}", what_, stored.error().message));
    const std::lock_guard guard(mutex_);
    if (stored) stored_changes_ = changes;
    return stored;
}

void ReplicatedMap::store() {
    (void)write_changes();  // it has warned, and the next digest tries again
    const std::lock_guard guard(mutex_);
    is_storing_ = false;
}

Result<void> ReplicatedMap::commit() {
    is_urgent_.store(true, std::memory_order_relaxed);
    const auto written = write_changes();
    if (written) return {};
    return fail(written.error().kind, fmt::format("ERR The {} have changed, but a restart may undo that: {}",
                                                  what_, written.error().message));
}

void ReplicatedMap::store_last_changes() {
    {
        const std::lock_guard guard(mutex_);
        gather();
        is_storing_ = false;  // a store that was queued for a disk thread will never run
    }
    if (begin_store()) store();
}

Result<void> ReplicatedMap::open() {
    if (disk_.exists(directory_ + "/" + std::string(file_))) {
        const auto stored = load_cluster_file(disk_, directory_, file_);
        if (!stored && stored.error().kind == ErrorKind::corrupt)
            return fail(
                ErrorKind::corrupt,
                fmt::format("{}/{}: damaged. Move it away: this node then gets the {} from the other nodes",
                            directory_, file_, what_));
        if (!stored) return fail(stored.error());
        merge(*stored);
    }
    const std::lock_guard guard(mutex_);
    stored_changes_ = changes_;
    read_from_disk();
    return {};
}

}  // namespace torc
