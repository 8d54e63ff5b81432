#include "repl/merkle/exchange_answer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/mutant.h"

namespace torc {
namespace {

constexpr size_t kListedKeys = 64;         // a range with more is narrowed down instead of listed
constexpr size_t kListingBudget = 16'384;  // keys looked at for one request, beyond the first leaf
constexpr size_t kDigestBytes = 10;        // of a listed key: its digest and the length of its length

template <class Item>
std::span<const Item> next_fetched(const std::vector<Item>& items, size_t first) {
    return std::span(items).subspan(first, std::min(items.size() - first, Exchange::kFetchedKeys));
}

}  // namespace

ExchangeAnswer::ExchangeAnswer(std::string_view request)
    : request_bytes_(request), request_(parse_exchange_request(request_bytes_)) {}

ExchangeAnswer::State ExchangeAnswer::step(ExchangeCopy& copy) {
    if (!request_) return State::refused;
    return std::visit([&](const auto& request) { return answer(copy, request); }, *request_);
}

std::string ExchangeAnswer::reply() const {
    if (!ranges_.ranges.empty()) return encode(ranges_);
    if (pushed_.merged != 0) return encode(pushed_);
    return pulled_.cells.empty() ? hashes_ : encode(pulled_);
}

ExchangeAnswer::State ExchangeAnswer::answer(ExchangeCopy& copy, const RootsRequest& request) {
    RootsReply reply;
    reply.equal = mutant("exchange-blind") || copy.root(request.shard) == request.root;
    for (unsigned i = 0; i < kSlotsPerShard && !reply.equal; ++i)
        reply.slots[i] = copy.slot_hash(slot_in_shard(request.shard, i));
    if (request.wants_size && !reply.equal) reply.size = copy.size(request.shard);
    hashes_ = encode(reply);
    return State::done;
}

ExchangeAnswer::State ExchangeAnswer::answer(ExchangeCopy& copy, const LeavesRequest& request) {
    LeavesReply reply;
    for (unsigned i = 0; i < kSlotsPerShard; ++i) {
        if ((request.slots >> i & 1) == 0) continue;
        copy.begin_comparison(slot_in_shard(request.shard, i));
        reply.slots.push_back(copy.leaves(slot_in_shard(request.shard, i)));
    }
    hashes_ = encode(reply);
    return State::done;
}

/// Adds the range to the reply; false when this page has no room for it.
bool ExchangeAnswer::list(const KeyRange& range, std::string_view after, RangeContent& content) {
    const auto entries = listings_.back().in(range, after);
    size_t bytes = 0;
    for (const auto& entry : entries) bytes += entry.key.key.size() + kDigestBytes;

    const bool many = entries.size() > kListedKeys || (entries.size() > 1 && bytes > Exchange::kPageBytes);
    if (many && range.depth < kDeepestRange) {
        content.children = child_hashes(range, entries);
        bytes_ += kRangeFanOut * sizeof(uint64_t);
        return true;
    }
    const bool fits = keys_ + entries.size() <= Exchange::kPageKeys && bytes_ + bytes <= Exchange::kPageBytes;
    if (!fits && bytes_ > 0) return false;
    for (const auto& entry : entries) {
        const size_t size = entry.key.key.size() + kDigestBytes;
        const bool full = keys_ == Exchange::kPageKeys || bytes_ + size > Exchange::kPageBytes;
        // The next page begins behind the last key of this one, and behind an empty key has no name.
        if (full && !content.keys.empty() && !content.keys.back().key.empty()) {
            content.more = true;
            break;
        }
        content.keys.push_back({entry.key.key, entry.key.digest});
        ++keys_;
        bytes_ += size;
    }
    bytes_ += 3;
    return true;
}

ExchangeAnswer::State ExchangeAnswer::answer(ExchangeCopy& copy, const RangesRequest& request) {
    std::vector<RangeContent>& done = ranges_.ranges;
    for (const size_t first = done.size(); done.size() < request.ranges.size();) {
        if (done.size() != first && !copy.has_time()) return State::later;
        const KeyRange& range = request.ranges[done.size()];
        if (listings_.empty() || !listings_.back().covers(range)) {
            if (listed_ >= kListingBudget) break;
            LeafListing listing;
            if (!listing.load(copy, range)) {
                list_soon(copy, std::span(request.ranges).subspan(done.size()));
                return State::later;
            }
            listed_ += listing.size();
            listings_.push_back(std::move(listing));
        }
        RangeContent content;
        if (!list(range, done.empty() ? request.after : std::string_view(), content)) break;
        done.push_back(std::move(content));
        if (done.back().more || bytes_ >= Exchange::kPageBytes) break;
    }
    return State::done;
}

ExchangeAnswer::State ExchangeAnswer::answer(ExchangeCopy& copy, const PushRequest& request) {
    for (const size_t first = pushed_.merged; pushed_.merged < request.cells.size(); ++pushed_.merged) {
        if (pushed_.merged != first && !copy.has_time()) return State::later;
        const KeyAndCell& item = request.cells[pushed_.merged];
        if (copy.merge(item.key, item.cell)) continue;
        std::vector<std::string_view> keys;
        for (const KeyAndCell& next : next_fetched(request.cells, pushed_.merged)) keys.push_back(next.key);
        copy.fetch(keys);
        return State::later;
    }
    return State::done;
}

ExchangeAnswer::State ExchangeAnswer::answer(ExchangeCopy& copy, const PullRequest& request) {
    std::vector<PulledCell>& done = pulled_.cells;
    for (const size_t first = done.size(); done.size() < request.keys.size();) {
        if (done.size() != first && !copy.has_time()) return State::later;
        const std::string_view key = request.keys[done.size()];
        std::string cell;
        const ExchangeCopy::Read read = copy.read(key, cell);
        if (read == ExchangeCopy::Read::later) {
            copy.fetch(next_fetched(request.keys, done.size()));
            return State::later;
        }
        if (read == ExchangeCopy::Read::absent) {
            done.emplace_back();
            continue;
        }
        // After Kind::too_large, an older release would count its copy as complete without the key.
        if (key.size() + cell.size() > copy.max_item_bytes()) return State::refused;
        if (!done.empty() && bytes_ + cell.size() > Exchange::kPageBytes) break;
        bytes_ += cell.size();
        done.push_back({PulledCell::Kind::found, cells_.emplace_back(std::move(cell))});
    }
    return State::done;
}

}  // namespace torc
