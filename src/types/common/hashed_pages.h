// Spreads the elements of a large collection over pages by the hash of their names. Each page is a small
// collection of the same type, so this class only chooses the page. Pages are added one by one as the
// collection grows (linear hashing, Litwin 1980), and page i is bucket i.
//
//   record   [layout 1][collection 8][pages 4][elements 8][weight of all pages 8]
//
// A page's weight is its size, capped at two average pages, so that one large element doesn't create many
// empty pages. The cap rises with the page's element count: elements added in scan order meet in few pages,
// which must keep splitting.
//
// The hash is that of scan_place(), taken from its highest bits on: each page has one part of the order in
// which *SCAN walks, and walk() goes in that order, too.
//
// Bucket: a type with a constructor from bytes, bytes(), size(), page_bytes() if it can change in place, and
//   name_of(element)        the element's name, of what walk() visits
//   add_element(element)    puts an element that isn't there
//   has_plain_entries()     optional: true if its bytes suit EntrySplit, which then needs
//   end_of(element)         the address behind the element's entry
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/reverse_bits.h"
#include "base/check.h"
#include "base/random/rng.h"
#include "types/common/element_hash.h"
#include "types/common/entry_split.h"
#include "types/common/page_set.h"
#include "types/common/place_order.h"
#include "types/common/reused_memory.h"

namespace torc {

template <class Bucket>
class HashedPages final : public ReusedMemory<HashedPages<Bucket>> {
  public:
    /// The average size at which a page is added. Lookups search a page linearly, and each page has 45 bytes
    /// of overhead.
    static constexpr size_t kBytesPerPage = 350;
    static constexpr size_t kRecordBytes = 29;

    /// The state that the key's record stores.
    struct State {
        PageNumber pages = 1;
        uint64_t elements = 0;
        uint64_t weight = 0;
    };

    /// Creates a collection with one empty page.
    explicit HashedPages(PageSet& pages, size_t bytes_per_page = kBytesPerPage)
        : pages_(pages), bytes_per_page_(bytes_per_page) {
        write(0, Bucket(std::string_view{}));
    }
    HashedPages(PageSet& pages, std::string_view record, size_t bytes_per_page = kBytesPerPage)
        : HashedPages(pages, state_in(record), bytes_per_page) {}
    HashedPages(PageSet& pages, const State& state, size_t bytes_per_page = kBytesPerPage)
        : pages_(pages),
          bytes_per_page_(bytes_per_page),
          buckets_(state.pages),
          elements_(state.elements),
          weight_(state.weight) {}

    /// Returns the key's record, valid until the next call. `flags` are added to its layout byte.
    std::string_view record(uint8_t flags) {
        record_[0] = static_cast<char>(flags | 1);
        store_le(record_.data() + 1, pages_.collection());
        store_le(record_.data() + 9, buckets_);
        store_le(record_.data() + 13, elements_);
        store_le(record_.data() + 21, weight_);
        return {record_.data(), record_.size()};
    }
    State state() const { return {buckets_, elements_, weight_}; }
    PageSet& pages() const { return pages_; }

    uint64_t size() const { return elements_; }

    /// Returns a view of the page to which this name belongs.
    Bucket find(std::string_view name) const { return find_at(scan_place(name)); }
    /// `place`: the name's scan_place(), for a caller that has it already.
    Bucket find_at(uint64_t place) const { return Bucket(read(page_of(place), place)); }
    /// Hints that the page with this name will be read soon (PageSet::prefetch).
    void prefetch(std::string_view name) const {
        if (buckets_ > kCachedPages) prefetch_at(scan_place(name));
    }
    void prefetch_at(uint64_t place) const { pages_.prefetch(page_of(place)); }

    /// Runs change(bucket) on that page, and keeps what it has changed. If that is nothing, no page is split
    /// or joined, because the command then doesn't store record().
    template <class Change>
    auto change(std::string_view name, Change&& change) {
        return change_at(scan_place(name), change);
    }
    template <class Change>
    auto change_at(uint64_t place, Change&& change) {
        const PageNumber page = page_of(place);
        constexpr bool kChangesInPlace = requires(Bucket& each) { each.page_bytes(); };
        const std::string_view before = read(page, place);
        Bucket bucket(before);
        if constexpr (kChangesInPlace) bucket.page_bytes().change_in(pages_, page);
        const auto in_place = [&] {
            if constexpr (kChangesInPlace)
                return bucket.page_bytes().are_in_page();
            else
                return false;
        };
        const size_t size_before = bucket.size();
        const auto result = change(bucket);
        const std::string_view after = bucket.bytes();
        if (!in_place()) {
            if (after.data() == before.data()) return result;  // still a view
            pages_.write(page, after);
        }
        const size_t size = bucket.size();
        if (size == size_before && (size == 0 || after.size() == before.size())) return result;
        elements_ += size - size_before;
        weight_ += weight_of(after.size(), size) - weight_of(before.size(), size_before);
        rebalance(after.size() - std::min(after.size(), before.size()));
        return result;
    }

    /// Puts elements with distinct names into an empty collection, which begins with about the pages that
    /// they need. `bytes_of(element)` is about what the element adds to its page.
    template <class Element, class BytesOf>
    void fill(std::span<const Element> elements, const BytesOf& bytes_of) {
        TORC_CHECK(elements_ == 0 && buckets_ == 1);
        uint64_t weight = 0;
        for (const Element& element : elements)
            weight += std::min<size_t>(bytes_of(element), bytes_per_page_);
        buckets_ = static_cast<PageNumber>(weight / bytes_per_page_ + 1);
        PlaceOrder order(elements, place_bits(),
                         [](const Element& element) { return Bucket::name_of(element); });
        weight_ = 0;
        for (uint64_t from = 0; from < kScanPlaces;) {
            const Share share = share_of(from);
            Bucket bucket{std::string_view{}};
            for (const PlacedElement& placed : order.take_below(share.end))
                bucket.add_element(elements[placed.index]);
            write(share.page, std::move(bucket));
            from = share.end;
        }
        elements_ = elements.size();
        while (is_crowded()) split();
        while (is_sparse()) join();
    }

    /// True if removing so many elements one by one would take longer than erase_if().
    bool is_worth_a_sweep(size_t removed) const { return removed >= std::max<size_t>(buckets_, kMinSwept); }
    /// Removes the elements for which goes(element) holds. It reads all pages, asks once about each element,
    /// and writes a changed page once. It calls PageSet::pass(), and changes nothing if no element goes.
    template <class Goes>
    void erase_if(const Goes& goes) {
        sweep([&](const Share& share) { erase_in_page(share.page, goes); });
    }
    /// As erase_if(), for the elements with these names, which may repeat or be absent. Calls
    /// erased(first index in `names`, element) for each.
    template <class Erased>
    void erase_all(std::span<const std::string_view> names, const Erased& erased) {
        PlaceOrder order(names, place_bits(), [](std::string_view name) { return name; });
        sweep([&](const Share& share) {
            const std::span<const PlacedElement> wanted = order.take_below(share.end);
            if (wanted.empty()) return;
            erase_in_page(share.page, [&](const auto& element) {
                const std::string_view name = Bucket::name_of(element);
                const uint64_t place = scan_place(name);
                const auto found = std::ranges::find_if(wanted, [&](const PlacedElement& placed) {
                    return placed.place == place && names[placed.index] == name;
                });
                if (found != wanted.end()) erased(found->index, element);
                return found != wanted.end();
            });
        });
    }

    /// Calls visit(Bucket&) for the pages that cover the positions [from, end), in order, until it returns
    /// false.
    template <class Visit>
    void walk_pages(uint64_t from, uint64_t end, const Visit& visit) const {
        walk_shares(from, end, [&](const Share& share) {
            Bucket bucket(pages_.read(share.page));
            return visit(bucket);
        });
    }

    /// As walk_pages() for all positions. Callers announce size() elements first, so it throws
    /// (PageSet::throw_damaged) if the pages have fewer.
    template <class Visit>
    void walk_all_pages(const Visit& visit) const {
        uint64_t found = 0;
        bool goes_on = true;
        walk_pages(0, kScanPlaces, [&](Bucket& bucket) {
            found += bucket.size();
            return goes_on = visit(bucket);
        });
        if (goes_on && found < elements_) pages_.throw_damaged();
    }

    /// Calls visit(Bucket&, index) for one random element per entry of `places`, which are below size().
    /// Equal entries get the same element, and different ones get different elements.
    template <class Visit>
    void choose(std::span<const uint64_t> places, const Visit& visit) const {
        if (places.size() >= buckets_) return visit_found(count_to(places), visit);
        choose_among(places, [](const Bucket&, uint64_t) { return true; }, visit);
    }
    /// As choose(), among the elements for which counts(Bucket&, index) holds. They must far outnumber
    /// `places`.
    template <class Counts, class Visit>
    void choose_among(std::span<const uint64_t> places, const Counts& counts, const Visit& visit) const {
        visit_found(draw(places, counts), visit);
    }

  private:
    static constexpr uint64_t kFetchedAhead = 256;    // pages of a walk
    static constexpr PageNumber kCachedPages = 256;   // so few stay in the processor's cache
    static constexpr unsigned kPrefetchedAhead = 16;  // pages of a walk
    static constexpr size_t kMinSwept = 64;           // fewer removals are logged as small deltas

    static State state_in(std::string_view record) {
        TORC_CHECK(record.size() == kRecordBytes);
        return {load_le<PageNumber>(record.data() + 9), load_le<uint64_t>(record.data() + 13),
                load_le<uint64_t>(record.data() + 21)};
    }
    uint64_t weight_of(size_t bytes, size_t elements) const {
        return std::min(bytes, std::max<size_t>(2, elements / 16) * bytes_per_page_);
    }
    uint64_t weight_of(std::string_view page) const { return weight_of(page.size(), Bucket(page).size()); }

    struct Found {
        PageNumber page = 0;
        uint64_t index = 0;
    };

    template <class Visit>
    void visit_found(const std::vector<Found>& found, const Visit& visit) const {
        for (const Found& each : found) {
            Bucket bucket(pages_.read(each.page));
            visit(bucket, each.index);
        }
    }

    /// Samples elements uniformly by rejection. It draws a page by its share of the order, and an index below
    /// a bound that hardly any page exceeds.
    class Draw {
      public:
        explicit Draw(const HashedPages& pages) : pages_(pages), half_(std::bit_floor(pages.buckets_)) {
            // The mean of an unsplit page; a split one has half. The bound is at least five standard
            // deviations above it.
            const uint64_t expected = pages.elements_ / half_;
            const double above = 7 * std::sqrt(static_cast<double>(expected)) + 16;
            max_count_ = (expected + static_cast<uint64_t>(above)) & ~uint64_t{1};
        }
        Found operator()(Rng& rng) const {
            const PageNumber page = pages_.page_of(rng.next() >> (64 - kScanPlaceBits));
            const bool split = page >= half_ || page < pages_.buckets_ - half_;
            return {page, rng.below(split ? max_count_ / 2 : max_count_)};
        }
        uint64_t max_count() const { return max_count_; }

      private:
        const HashedPages& pages_;
        PageNumber half_;
        uint64_t max_count_;
    };

    /// Chooses few elements of many, by drawing until each draw hits one.
    template <class Counts>
    std::vector<Found> draw(std::span<const uint64_t> places, const Counts& counts) const {
        Rng rng(pages_.random_seed());
        const Draw draw_one(*this);
        std::unordered_map<uint64_t, size_t> first;
        std::unordered_set<uint64_t> taken;
        std::vector<Found> found;
        const auto read_drawn = [&](PageNumber page) {
            try {
                return pages_.read(page);
            } catch (...) {
                Rng ahead = rng;
                for (uint64_t i = 0; i < std::min<uint64_t>(places.size(), kFetchedAhead); ++i)
                    pages_.fetch_too(draw_one(ahead).page);
                throw;
            }
        };
        uint64_t draws_until_check = 256 * (places.size() + 64);  // a sound collection needs far fewer
        const auto is_there = [&](const Found& drawn) {
            // Drawing would never end if the pages lacked elements.
            if (--draws_until_check == 0) walk_all_pages([](const Bucket&) { return true; });
            const Bucket bucket(read_drawn(drawn.page));
            return drawn.index < bucket.size() && counts(bucket, drawn.index);
        };
        if (places.size() == 1) {
            Found drawn;
            do drawn = draw_one(rng);
            while (!is_there(drawn));
            return {drawn};
        }
        for (const uint64_t place : places) {
            const auto [same, is_new] = first.emplace(place, found.size());
            if (!is_new) {
                found.push_back(found[same->second]);
                continue;
            }
            Found drawn;
            do {
                drawn = draw_one(rng);
            } while (!is_there(drawn) ||
                     !taken.insert(drawn.page * draw_one.max_count() + drawn.index).second);
            found.push_back(drawn);
        }
        return found;
    }

    /// Chooses many elements, by treating each place as an index over all pages.
    std::vector<Found> count_to(std::span<const uint64_t> places) const {
        std::vector<uint64_t> ends;
        uint64_t sum = 0;
        for (PageNumber page = 0; page < buckets_; ++page) {
            if (!pages_.is_at_hand(page))
                for (PageNumber next = page + 1; next < std::min<uint64_t>(buckets_, page + kFetchedAhead);
                     ++next)
                    pages_.fetch_too(next);
            ends.push_back(sum += Bucket(pages_.read(page)).size());
        }
        if (sum < elements_) pages_.throw_damaged();
        std::vector<Found> found;
        for (const uint64_t place : places) {
            const auto end = std::upper_bound(ends.begin(), ends.end(), place);
            const auto page = static_cast<PageNumber>(end - ends.begin());
            found.push_back({page, page == 0 ? place : place - *(end - 1)});
        }
        return found;
    }

    /// One page's part of the order.
    struct Share {
        PageNumber page;
        uint64_t end;
    };

    /// The place's highest bits, the other way round, are the hash of linear hashing.
    [[gnu::always_inline]] PageNumber page_of(uint64_t place) const {
        const auto hash = static_cast<uint32_t>(reverse_bits(place << (64 - kScanPlaceBits)));
        const uint32_t mask = UINT32_MAX >> std::countl_zero(buckets_);
        return hash & ((hash & mask) < buckets_ ? mask : mask >> 1);
    }

    Share share_of(uint64_t place) const {
        const PageNumber page = page_of(place), half = std::bit_floor(buckets_);
        // Buckets that were split already are told apart by one bit more.
        const bool is_split = page >= half || page < buckets_ - half;
        const unsigned shift =
            kScanPlaceBits - static_cast<unsigned>(std::countr_zero(half)) - (is_split ? 1 : 0);
        return {page, ((place >> shift) + 1) << shift};
    }

    /// A command that asks for names about in the order of their places, as set algebra does, will want the
    /// next pages, too.
    std::string_view read(PageNumber page, uint64_t place) const {
        constexpr unsigned kNoAccident = 8, kPagesNearby = 16;
        const uint64_t distance = place > last_place_ ? place - last_place_ : last_place_ - place;
        // Without a division, which would take longer than all else here.
        constexpr unsigned kCoarse = 16;
        const bool near = (distance >> kCoarse) * buckets_ < (kScanPlaces >> kCoarse) * kPagesNearby;
        nearby_ = near ? nearby_ + 1 : 0;
        last_place_ = place;
        try {
            return pages_.read(page);
        } catch (...) {
            if (nearby_ > kNoAccident) fetch_from(share_of(place), kScanPlaces);
            throw;
        }
    }

    /// Calls visit(Share) as walk_pages() visits.
    template <class Visit>
    void walk_shares(uint64_t from, uint64_t end, const Visit& visit) const {
        for (unsigned visited = 0; from < end; ++visited) {
            pages_.pass();
            const Share share = share_of(from);
            // A walk that ends in its first page needs no other.
            if (visited % kPrefetchedAhead == 1 && buckets_ > kCachedPages) prefetch_from(from, end);
            if (!pages_.is_at_hand(share.page)) fetch_from(share, end);
            if (!visit(share)) return;
            from = share.end;
        }
    }

    void prefetch_from(uint64_t from, uint64_t end) const {
        for (unsigned i = 0; i < kPrefetchedAhead && from < end; ++i) {
            const Share share = share_of(from);
            pages_.prefetch(share.page);
            from = share.end;
        }
        pages_.load_prefetched();
    }

    void fetch_from(Share share, uint64_t end) const {
        for (uint64_t i = 0; i < kFetchedAhead && share.end < end; ++i) {
            share = share_of(share.end);
            pages_.fetch_too(share.page);
        }
    }

    void write(PageNumber page, Bucket&& bucket) {
        const std::string_view bytes = bucket.bytes();
        weight_ += weight_of(bytes);
        pages_.write(page, bytes);
    }

    /// Adds a page, or takes one away, until there's about one for each bytes_per_page_. A collection that
    /// was written with larger pages gets there step by step. A change splits at most one page that is far
    /// larger than what it has added, or a command with many elements in scan order would rewrite a hundred
    /// times their size.
    void rebalance(size_t added_bytes) {
        constexpr unsigned kMaxSplits = 4;
        const size_t large_bytes = 2 * std::max(bytes_per_page_, added_bytes);
        for (unsigned i = 0; i < kMaxSplits && is_crowded(); ++i)
            if (split() > large_bytes) break;
        while (is_sparse()) join();
    }
    bool is_crowded() const { return weight_ > uint64_t{buckets_} * bytes_per_page_; }
    bool is_sparse() const { return buckets_ > 1 && weight_ < uint64_t{buckets_} * (bytes_per_page_ / 4); }

    /// The highest bits of a place that choose its page.
    unsigned place_bits() const { return static_cast<unsigned>(std::bit_width(buckets_)); }

    /// Calls change(Share) for all pages, and then joins those that have become too many.
    template <class Change>
    void sweep(const Change& change) {
        const uint64_t elements_before = elements_;
        walk_shares(0, kScanPlaces, [&](const Share& share) {
            change(share);
            return true;
        });
        for (; elements_ != elements_before && is_sparse(); pages_.pass()) join();
    }

    /// Calls take(Bucket&& kept, Bucket&& moved) with the two parts of a page, by moves(element).
    template <class Moves, class Take>
    static void divide(std::string_view page, const Moves& moves, const Take& take) {
        Bucket whole(page);
        if constexpr (requires { whole.has_plain_entries(); }) {
            if (whole.has_plain_entries()) {
                EntrySplit halves(page);
                whole.walk(
                    [&](const auto& element) { halves.take(Bucket::end_of(element), moves(element)); });
                return take(Bucket(halves.kept()), Bucket(halves.moved()));
            }
        }
        Bucket kept{std::string_view{}}, moved{std::string_view{}};
        whole.walk([&](const auto& element) { (moves(element) ? moved : kept).add_element(element); });
        take(std::move(kept), std::move(moved));
    }

    template <class Goes>
    void erase_in_page(PageNumber page, const Goes& goes) {
        const std::string_view old = pages_.read(page);
        size_t erased = 0;
        const auto count_going = [&](const auto& element) {
            const bool is_gone = goes(element);
            erased += is_gone ? 1 : 0;
            return is_gone;
        };
        divide(old, count_going, [&](Bucket&& kept, Bucket&&) {
            if (erased == 0) return;
            elements_ -= erased;
            weight_ -= weight_of(old);
            write(page, std::move(kept));
        });
    }

    /// Returns the size that the page had.
    [[gnu::noinline]] size_t split() {
        const PageNumber added = buckets_;
        const PageNumber source = added - std::bit_floor(added);
        const std::string old(pages_.read(source));
        weight_ -= weight_of(old);
        ++buckets_;
        const uint64_t next_bit = kScanPlaces >> std::bit_width(added);  // after those that both pages share
        const auto moves = [next_bit](const auto& element) {
            return (scan_place(Bucket::name_of(element)) & next_bit) != 0;
        };
        divide(old, moves, [&](Bucket&& kept, Bucket&& moved) {
            write(source, std::move(kept));
            write(added, std::move(moved));
        });
        return old.size();
    }

    [[gnu::noinline]] void join() {
        const PageNumber last = buckets_ - 1;
        const PageNumber target = last - std::bit_floor(last);
        const std::string from(pages_.read(last)), into(pages_.read(target));
        weight_ -= weight_of(from) + weight_of(into);
        Bucket joined{std::string_view(into)};
        Bucket(from).walk([&](const auto& element) { joined.add_element(element); });
        write(target, std::move(joined));
        pages_.erase(last);
        --buckets_;
    }

    PageSet& pages_;
    size_t bytes_per_page_;
    PageNumber buckets_ = 1;
    uint64_t elements_ = 0;
    uint64_t weight_ = 0;
    mutable uint64_t last_place_ = 0;  // asked for
    mutable unsigned nearby_ = 0;      // consecutive reads of nearby positions
    std::array<char, kRecordBytes> record_;
};

}  // namespace torc
