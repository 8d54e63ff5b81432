#include "engine/index/expiry_wheel.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/random/rng.h"

namespace torc {
namespace {

// A reference that only moves to a lower level costs a fraction of one that's looked up and acted upon.
constexpr size_t kMovesPerDue = 8;
constexpr size_t kLeastRoom = 8;  // references for which an array is made

}  // namespace

ExpiryWheel::Ref ExpiryWheel::Ref::of(DbId db, SlotId slot, uint64_t hash, int64_t at_ms) {
    const auto at = static_cast<uint64_t>(std::clamp<int64_t>(at_ms, 0, kMaxTime));
    return {hash, (at << 22) | (uint64_t{slot} << 8) | db};
}

void ExpiryWheel::push(unsigned level, unsigned i, Ref ref) {
    const uint32_t behind = is_empty(level, i) ? kNone : first_[level][i];
    uint32_t at = free_;
    if (at != kNone) {
        free_ = next_[at] & ~kFree;
        refs_[at] = ref;
        next_[at] = behind;
    } else {
        at = static_cast<uint32_t>(refs_.size());
        if (refs_.size() == refs_.capacity()) {
            // A quarter more: there are 1024 of these, and what they have to spare adds up.
            refs_.reserve(refs_.size() + refs_.size() / 4 + kLeastRoom);
            next_.reserve(refs_.capacity());
        }
        refs_.push_back(ref);
        next_.push_back(behind);
    }
    first_[level][i] = at;
    used_[level] |= 1ULL << i;
    ++size_;
}

ExpiryWheel::Ref ExpiryWheel::pop(unsigned level, unsigned i) {
    const uint32_t at = first_[level][i];
    first_[level][i] = next_[at];
    if (next_[at] == kNone) used_[level] &= ~(1ULL << i);
    next_[at] = free_ | kFree;
    free_ = at;
    --size_;
    return refs_[at];
}

void ExpiryWheel::give_back_memory() {
    if (refs_.size() < kLeastRoom || size_ > refs_.size() / 4) return;
    std::vector<Ref> refs;
    std::vector<uint32_t> next;
    refs.reserve(size_);
    next.reserve(size_);
    for (unsigned level = 0; level < kLevels; ++level)
        for (uint64_t left = used_[level]; left != 0; left &= left - 1) {
            uint32_t& first = first_[level][static_cast<unsigned>(std::countr_zero(left))];
            uint32_t at = std::exchange(first, static_cast<uint32_t>(refs.size()));
            for (; at != kNone; at = next_[at]) {
                refs.push_back(refs_[at]);
                next.push_back(static_cast<uint32_t>(refs.size()));
            }
            next.back() = kNone;
        }
    refs_.swap(refs);
    next_.swap(next);
    free_ = kNone;
}

void ExpiryWheel::add(Ref ref) {
    const uint64_t tick = std::clamp(tick_of(ref.at_ms()), now_tick_, now_tick_ + kSpan - 1);
    unsigned level = 0;
    for (uint64_t ahead = tick - now_tick_; ahead >= kPlaces; ahead >>= kPlaceBits) ++level;
    push(level, static_cast<unsigned>(tick >> (level * kPlaceBits)) % kPlaces, ref);
}

void ExpiryWheel::take_due(int64_t now_ms, size_t limit, std::vector<Ref>& into) {
    const uint64_t target = tick_of(now_ms);
    size_t work = limit * kMovesPerDue;
    while (now_tick_ < target && size_ > 0) {
        // The places that begin at this tick: the higher ones are dealt out to the lower ones first.
        for (unsigned level = kLevels; level-- > 0;) {
            const unsigned shift = level * kPlaceBits;
            if ((now_tick_ & ((1ULL << shift) - 1)) != 0) continue;
            const auto i = static_cast<unsigned>(now_tick_ >> shift) % kPlaces;
            while (!is_empty(level, i)) {
                const size_t cost = level == 0 ? kMovesPerDue : 1;
                if (work < cost) return;
                work -= cost;
                const Ref ref = pop(level, i);
                if (level == 0)
                    into.push_back(ref);
                else
                    add(ref);
            }
        }
        ++now_tick_;
        // On to the next tick that anything begins at.
        unsigned empty = 0;
        while (empty < kLevels && used_[empty] == 0) ++empty;
        if (empty == kLevels) break;
        const uint64_t step = 1ULL << (empty * kPlaceBits);
        now_tick_ = std::min(target, (now_tick_ + step - 1) & ~(step - 1));
    }
    if (size_ == 0) now_tick_ = std::max(now_tick_, target);
    give_back_memory();
}

int64_t ExpiryWheel::next_due_ms() const {
    if (size_ == 0) return INT64_MAX;
    // The lowest level's next place, or the tick where a higher level is dealt out, whichever is first. What
    // begins at a tick is taken once that tick is over.
    const uint64_t boundary = (now_tick_ + kPlaces - 1) & ~uint64_t{kPlaces - 1};
    uint64_t tick = boundary;
    if (used_[0] != 0) {
        const uint64_t from_now = std::rotr(used_[0], static_cast<int>(now_tick_ % kPlaces));
        tick = std::min(tick, now_tick_ + static_cast<uint64_t>(std::countr_zero(from_now)));
    }
    return static_cast<int64_t>((tick + 1) << kTickBits);
}

size_t ExpiryWheel::bytes() const {
    return sizeof *this + refs_.capacity() * sizeof(Ref) + next_.capacity() * sizeof(uint32_t);
}

void ExpiryWheel::sweep(size_t limit, std::vector<Ref>& into) {
    const size_t first = into.size();
    for (unsigned seen = 0; seen < kLevels * kPlaces && limit > 0; ++seen) {
        const unsigned level = sweep_at_ / kPlaces;
        const unsigned i = sweep_at_ % kPlaces;
        for (; limit > 0 && !is_empty(level, i); --limit) into.push_back(pop(level, i));
        if (!is_empty(level, i)) break;
        sweep_at_ = (sweep_at_ + 1) % (kLevels * kPlaces);
    }
    give_back_memory();
    const auto begin = into.begin() + static_cast<ptrdiff_t>(first);
    std::sort(begin, into.end());
    into.erase(std::unique(begin, into.end()), into.end());
}

void ExpiryWheel::shrink(const std::function<bool(const Ref&)>& is_stale) {
    std::vector<Ref> kept;
    for (size_t at = 0; at < refs_.size(); ++at)
        if ((next_[at] & kFree) == 0 && !is_stale(refs_[at])) kept.push_back(refs_[at]);
    ExpiryWheel smaller(static_cast<int64_t>(now_tick_ << kTickBits));
    smaller.refs_.reserve(kept.size());
    smaller.next_.reserve(kept.size());
    for (const Ref& ref : kept) smaller.add(ref);
    *this = std::move(smaller);
}

const ExpiryWheel::Ref* ExpiryWheel::sample(uint64_t random) const {
    if (size_ == 0) return nullptr;
    // Keys that expire together leave a long gap. Walking through it would be slow, and would always end at the
    // same reference.
    Rng rng(random);
    size_t at = random % refs_.size();
    for (size_t draws = 8 * refs_.size() / size_; draws != 0 && (next_[at] & kFree) != 0; --draws)
        at = rng.below(refs_.size());
    while ((next_[at] & kFree) != 0) at = at + 1 < refs_.size() ? at + 1 : 0;
    return &refs_[at];
}

}  // namespace torc
