#include "types/stream/pending_entries.h"

#include <cstring>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kPendingHead = 5;
constexpr size_t kLeafBytes = PendingEntries::kMaxInLeaf * PendingEntries::kEntryBytes;

void write(char* to, const PendingEntry& entry) {
    store_stream_id(to, entry.id);
    store_le(to + 16, entry.delivered_ms);
    store_le(to + 24, entry.deliveries);
    store_le(to + 32, entry.consumer);
}

/// Rounds the milliseconds down monotonically, since a double is inexact beyond 2^53.
double low_of(StreamId id) {
    constexpr unsigned kExactBits = 53, kRestBits = 64 - kExactBits;
    if (id.ms >> kExactBits == 0) return static_cast<double>(id.ms);
    return static_cast<double>(id.ms >> kRestBits << kRestBits);
}

}  // namespace

PendingEntries::PendingEntries(std::string_view bytes, StreamPages pages)
    : size_(load_le<uint32_t>(bytes.data())), pages_(pages) {
    if (bytes[4] == 0) {
        view_ = bytes.substr(kPendingHead, size_ * kEntryBytes);
        return;
    }
    const char* const top = bytes.data() + kPendingHead;
    top_ = {{load_le<PageNumber>(top), load_le<uint32_t>(top + 4)}, static_cast<uint8_t>(top[8])};
}

void PendingEntries::save(std::string& to) const {
    if (!is_paged()) return save_whole(to);
    append_le(to, static_cast<uint32_t>(size_));
    to += '\1';
    append_le(to, top_.child.page);
    append_le(to, static_cast<uint32_t>(top_.child.count));
    to += static_cast<char>(top_.height);
}

void PendingEntries::save_whole(std::string& to) const {
    append_le(to, static_cast<uint32_t>(size_));
    to += '\0';
    if (!is_paged()) {
        to += run();
        return;
    }
    for (size_t leaf = 0; leaf < top_.child.count; ++leaf) to += spot_at(leaf).run;
}

CountedTree PendingEntries::tree() const {
    constexpr size_t kMaxChildren = 50;  // a kilobyte
    return {*pages_.set, *pages_.numbers, top_, kMaxChildren};
}

// ---- looking

PendingEntry PendingEntries::entry_at(const char* from) {
    return {load_stream_id(from), load_le<int64_t>(from + 16), load_le<uint64_t>(from + 24),
            load_le<uint32_t>(from + 32)};
}

PendingEntries::Spot PendingEntries::spot_at(size_t leaf) const {
    const CountedTree::Place place = tree().find(leaf);
    return {place, pages_.set->read(place.leaf.page)};
}

PendingEntries::Spot PendingEntries::spot_of(StreamId id) const {
    Spot spot;
    if (is_paged()) {
        const CountedTree tree = this->tree();
        const double low = low_of(id);
        spot.place = tree.find_last([&](const CountedTree::Child& child, unsigned below) {
            if (child.low != low) return child.low < low;
            return load_stream_id(pages_.set->read(tree.first_leaf(child, below)).data()) <= id;
        });
        spot.run = pages_.set->read(spot.place.leaf.page);
    } else {
        spot.run = run();
    }
    for (size_t end = spot.run.size() / kEntryBytes; spot.index < end;) {
        const size_t middle = (spot.index + end) / 2;
        if (load_stream_id(spot.run.data() + middle * kEntryBytes) < id)
            spot.index = middle + 1;
        else
            end = middle;
    }
    return spot;
}

std::optional<PendingEntry> PendingEntries::entry_of(const Spot& spot, StreamId id) {
    const size_t at = spot.index * kEntryBytes;
    if (at == spot.run.size() || load_stream_id(spot.run.data() + at) != id) return std::nullopt;
    return entry_at(spot.run.data() + at);
}

std::optional<PendingEntry> PendingEntries::last() const {
    const std::string_view last_run = is_paged() ? spot_at(top_.child.count - 1).run : run();
    if (last_run.empty()) return std::nullopt;
    return entry_at(last_run.data() + last_run.size() - kEntryBytes);
}

// ---- changes

/// Replaces `removed` bytes at the spot with `added` bytes, which the caller fills.
char* PendingEntries::splice(const Spot& spot, size_t removed, size_t added) {
    const size_t offset = spot.index * kEntryBytes;
    if (is_paged()) return pages_.set->splice(spot.place.leaf.page, offset, removed, added);
    if (changed_.empty()) changed_ = view_;
    view_ = {};
    changed_.replace(offset, removed, added, '\0');
    return changed_.data() + offset;
}

void PendingEntries::add_leaf(const Spot& after, std::string_view run) {
    const PageNumber page = pages_.numbers->take(*pages_.set);
    pages_.set->write(page, run);
    CountedTree tree = this->tree();
    tree.insert_after(after.place, {page, 1, low_of(load_stream_id(run.data()))});
    top_ = tree.top();
}

void PendingEntries::split(const Spot& spot) {
    const size_t kept = spot.run.size() / kEntryBytes / 2 * kEntryBytes;
    const std::string second(spot.run.substr(kept));
    pages_.set->splice(spot.place.leaf.page, kept, second.size(), 0);
    add_leaf(spot, second);
}

std::optional<PendingEntry> PendingEntries::put(const PendingEntry& entry) {
    Spot spot = spot_of(entry.id);
    const std::optional<PendingEntry> before = entry_of(spot, entry.id);
    if (!before) ++size_;
    if (!before && is_paged() && spot.run.size() >= kLeafBytes) {
        // Most entries are appended, so a split at the end leaves a full leaf.
        if (spot.index * kEntryBytes == spot.run.size()) {
            std::string run(kEntryBytes, '\0');
            write(run.data(), entry);
            add_leaf(spot, run);
            return before;
        }
        split(spot);
        spot = spot_of(entry.id);
    }
    write(splice(spot, before ? kEntryBytes : 0, kEntryBytes), entry);
    return before;
}

std::optional<PendingEntry> PendingEntries::erase(StreamId id) {
    const Spot spot = spot_of(id);
    const std::optional<PendingEntry> before = entry_of(spot, id);
    if (!before) return before;
    --size_;
    if (is_paged() && spot.run.size() == kEntryBytes) {
        pages_.numbers->give_back(*pages_.set, spot.place.leaf.page);
        CountedTree tree = this->tree();
        tree.erase(spot.place);
        top_ = tree.top();
    } else {
        splice(spot, kEntryBytes, 0);
        if (is_paged() && spot.run.size() <= kLeafBytes / 4) shrink(spot.place.skipped);
    }
    return before;
}

void PendingEntries::clear() {
    while (is_paged()) {
        CountedTree tree = this->tree();
        const CountedTree::Place first = tree.find(0);
        pages_.numbers->give_back(*pages_.set, first.leaf.page);
        tree.erase(first);
        top_ = tree.top();
        pages_.set->pass();
    }
    view_ = {};
    changed_.clear();
    size_ = 0;
}

// ---- pages come and go

void PendingEntries::move_to_pages(StreamPages pages) {
    pages_ = pages;
    const std::string all(run());
    view_ = {};
    changed_.clear();
    for (size_t at = 0; at < all.size(); at += kLeafBytes) {
        const std::string_view run = std::string_view(all).substr(at, kLeafBytes);
        const PageNumber page = pages_.numbers->take(*pages_.set);
        pages_.set->write(page, run);
        CountedTree tree = this->tree();
        tree.push_back({page, 1, low_of(load_stream_id(run.data()))});
        top_ = tree.top();
    }
}

/// Merges a small leaf with a neighbour. The only leaf moves back into the record.
void PendingEntries::shrink(size_t leaf) {
    if (!join(leaf) && leaf != 0) join(leaf - 1);
    if (top_.height == 0) leave_pages();
}

/// Merges the leaf with the next one.
bool PendingEntries::join(size_t leaf) {
    CountedTree tree = this->tree();
    if (leaf + 1 >= tree.size()) return false;
    const CountedTree::Place left = tree.find(leaf), right = tree.find(leaf + 1);
    // Searches rely on the separators of inner pages, so no id may move to another parent.
    if (left.path.back().page != right.path.back().page) return false;
    PageSet& pages = *pages_.set;
    if (!pages.is_at_hand(left.leaf.page) || !pages.is_at_hand(right.leaf.page)) return false;
    const std::string more(pages.read(right.leaf.page));
    const size_t size = pages.read(left.leaf.page).size();
    if (size + more.size() > kLeafBytes * 3 / 4) return false;
    std::memcpy(pages.splice(left.leaf.page, size, 0, more.size()), more.data(), more.size());
    pages_.numbers->give_back(pages, right.leaf.page);
    tree.erase(right);
    top_ = tree.top();
    return true;
}

void PendingEntries::leave_pages() {
    changed_ = pages_.set->read(top_.child.page);
    pages_.numbers->give_back(*pages_.set, top_.child.page);
    top_ = {};
}

}  // namespace torc
