#include "types/zset/paged_zset.h"

#include <algorithm>
#include <bit>
#include <ranges>

#include "base/bytes/coding.h"
#include "base/check.h"

namespace torc {
namespace {

constexpr size_t kHashedAt = 13;
constexpr size_t kZsetNumbersAt = 25;
constexpr size_t kZsetTreeAt = 33;
constexpr size_t kPopsAhead = 8;
constexpr size_t kBesideMember = 11;  // the bytes of a fingerprint, an end and a score of the widest kind
constexpr size_t kUsuallyBesideMember = 7;

std::string_view checked_zset(std::string_view record) {
    TORC_CHECK(record.size() == PagedZset::kRecordBytes);
    return record;
}

CountedTree::Top zset_top_of(std::string_view record) {
    return {{load_le<PageNumber>(record.data() + kZsetTreeAt),
             load_le<uint64_t>(record.data() + kZsetTreeAt + 4)},
            static_cast<uint8_t>(record[kZsetTreeAt + 12])};
}

/// The rank in a leaf of a member that the hash table has.
size_t rank_in_leaf(const ZsetColumns& leaf, std::string_view member, uint8_t print) {
    const auto rank = leaf.rank(member, print);
    TORC_CHECK(rank.has_value());
    return *rank;
}

}  // namespace

PagedZset::PagedZset(PageSet& pages, const ZsetLimits& limits)
    : pages_(pages),
      limits_(limits),
      by_hash_(pages, 0),
      in_order_(pages, 1),
      members_(by_hash_, limits.hashed_bytes),
      order_(in_order_, numbers_, {}, limits.node_children) {}

PagedZset::PagedZset(PageSet& pages, std::string_view record, const ZsetLimits& limits)
    : pages_(pages),
      limits_(limits),
      by_hash_(pages, 0),
      in_order_(pages, 1),
      members_(by_hash_,
               {load_le<PageNumber>(checked_zset(record).data() + kHashedAt), zset_top_of(record).child.count,
                load_le<uint64_t>(record.data() + kHashedAt + 4)},
               limits.hashed_bytes),
      numbers_(load_le<PageNumber>(record.data() + kZsetNumbersAt),
               load_le<PageNumber>(record.data() + kZsetNumbersAt + 4)),
      order_(in_order_, numbers_, zset_top_of(record), limits.node_children) {}

std::string_view PagedZset::record(uint8_t flags) {
    const auto hashed = members_.state();
    char* const record = record_.data();
    record[0] = static_cast<char>(flags | 1);
    store_le(record + 1, pages_.collection());
    store_le(record + 9, std::max(hashed.pages, numbers_.bound()) * 2);
    store_le(record + kHashedAt, hashed.pages);
    store_le(record + kHashedAt + 4, hashed.weight);
    store_le(record + kZsetNumbersAt, numbers_.bound());
    store_le(record + kZsetNumbersAt + 4, numbers_.first_free());
    store_le(record + kZsetTreeAt, order_.top().child.page);
    store_le(record + kZsetTreeAt + 4, order_.top().child.count);
    record[kZsetTreeAt + 12] = static_cast<char>(order_.top().height);
    return {record, record_.size()};
}

void PagedZset::Bucket::take_added() {
    walk([this](const ZsetElement& element) { added.push_back(element); });
    elements.assign(added);
    added.clear();
}

// ---- looking

std::optional<double> PagedZset::score(std::string_view member) const {
    return score(member, MemberHash(member));
}

std::optional<double> PagedZset::score(std::string_view member, MemberHash hash) const {
    const ZsetColumns page = members_.find_at(hash.place()).elements.columns();
    const auto index = page.rank(member, hash.print());
    return index ? std::optional(page.score_at(*index)) : std::nullopt;
}

ZsetElement PagedZset::first_of(const CountedTree::Child& child, unsigned height) const {
    return ZsetColumns(in_order_.read(order_.first_leaf(child, height))).at(0);
}

/// Finds the leaf to which the element belongs, without counting the elements before it.
PagedZset::Place PagedZset::find_leaf(const ZsetElement& element) const {
    return order_.find_by_low(element.score, [&](const CountedTree::Child& child, unsigned height) {
        return !(element < first_of(child, height));
    });
}

std::optional<size_t> PagedZset::rank(std::string_view member) const {
    const MemberHash hash(member);
    const auto found = score(member, hash);
    if (!found) return std::nullopt;
    const Place place = find_leaf({member, *found});
    return order_.elements_before(place) + rank_in_leaf(leaf_at(place), member, hash.print());
}

PagedZset::Run PagedZset::run_at(size_t rank, size_t ahead) const {
    const Place place = order_.find(rank);
    if (ahead != 0 && !in_order_.is_at_hand(place.leaf.page))
        for (const PageNumber page : order_.following(place, ahead)) in_order_.fetch_too(page);
    return {in_order_.read(place.leaf.page), place.skipped};
}

size_t PagedZset::below(double score) const {
    if (order_.empty()) return 0;
    const Place place =
        order_.find_last([&](const CountedTree::Child& child, unsigned) { return child.low < score; });
    return place.skipped + leaf_at(place).below(score);
}

size_t PagedZset::up_to(double score) const {
    if (order_.empty()) return 0;
    const Place place =
        order_.find_last([&](const CountedTree::Child& child, unsigned) { return child.low <= score; });
    return place.skipped + leaf_at(place).up_to(score);
}

size_t PagedZset::below(std::string_view member) const {
    if (order_.empty()) return 0;
    const Place place = order_.find_last([&](const CountedTree::Child& child, unsigned height) {
        return first_of(child, height).member < member;
    });
    return place.skipped + leaf_at(place).below(member);
}

size_t PagedZset::up_to(std::string_view member) const {
    if (order_.empty()) return 0;
    const Place place = order_.find_last([&](const CountedTree::Child& child, unsigned height) {
        return first_of(child, height).member <= member;
    });
    return place.skipped + leaf_at(place).up_to(member);
}

void PagedZset::find(const ScanStep& step, std::vector<ZsetElement>& found) const {
    members_.walk_pages(step.from, step.next == 0 ? kScanPlaces : step.next, [&](const Bucket& page) {
        page.walk([&](const ZsetElement& element) {
            if (step.has(element.member)) found.push_back(element);
        });
        return true;
    });
}

// ---- prefetching

void PagedZset::prefetch_leaf(const ZsetElement& element) const {
    if (!order_.empty()) in_order_.prefetch(find_leaf(element).leaf.page);
}

void PagedZset::prefetch_members(const ZsetColumns& leaf, size_t first, size_t end) const {
    for (size_t rank = first; rank < end; ++rank) members_.prefetch(leaf.member_at(rank));
    pages_.load_prefetched();
}

/// Loads the hash table's pages for the next pops at one end, until that leaf has a multiple of kPopsAhead
/// left.
void PagedZset::prefetch_pops(bool highest) const {
    const Place place = order_.find(highest ? size() - 1 : 0);
    if (!in_order_.is_at_hand(place.leaf.page)) return;
    const ZsetColumns leaf = leaf_at(place);
    const size_t count = (leaf.size() - 1) % kPopsAhead + 1;
    const size_t first = highest ? leaf.size() - count : 0;
    prefetch_members(leaf, first, first + count);
}

// ---- changing

void PagedZset::change(std::string_view member, const ZsetValue::NewScore& new_score) {
    std::optional<double> old;
    const MemberHash hash(member);
    Printed element{{member}, hash.print()};
    const bool changes = members_.change_at(hash.place(), [&](Bucket& page) {
        const ZsetColumns columns = page.elements.columns();
        const auto index = columns.rank(member, element.print);
        if (index) old = columns.score_at(*index);
        const auto score = new_score(old);
        if (!score || score == old) return false;
        element.score = *score + 0.0;  // makes -0 a plain 0
        if (index)
            page.elements.set_score(*index, element.score);
        else
            page.elements.insert(columns.size(), element, element.print);
        return true;
    });
    if (!changes) return;
    if (old)
        move_in_order(*old, element);
    else
        add_in_order(element);
}

/// Returns the score that the member had.
std::optional<double> PagedZset::erase_by_hash(std::string_view member, MemberHash hash) {
    return members_.change_at(hash.place(), [&](Bucket& page) -> std::optional<double> {
        const ZsetColumns columns = page.elements.columns();
        const auto index = columns.rank(member, hash.print());
        if (!index) return std::nullopt;
        const double score = columns.score_at(*index);
        page.elements.erase(*index, *index + 1);
        return score;
    });
}

bool PagedZset::erase(std::string_view member) {
    const MemberHash hash(member);
    const auto old = erase_by_hash(member, hash);
    if (!old) return false;
    const Place place = find_leaf({member, *old});
    const size_t rank = rank_in_leaf(leaf_at(place), member, hash.print());
    erase_in_leaf(place, rank, rank + 1);
    return true;
}

void PagedZset::move_in_order(double old_score, const Printed& element) {
    const Place from = find_leaf({element.member, old_score});
    const Place to = find_leaf(element);
    PackedZset source(in_order_, from.leaf.page);
    if (from.leaf.page == to.leaf.page)
        return source.move(rank_in_leaf(source.columns(), element.member, element.print), element);
    // Both leaves are asked for before either is searched, so that their cache misses overlap.
    PackedZset target(in_order_, to.leaf.page);
    const size_t rank = rank_in_leaf(source.columns(), element.member, element.print);
    const size_t bytes = element.member.size() + kBesideMember;
    const bool keeps_shape = from.leaf.count > 1 && source.bytes().size() > limits_.leaf_bytes / 4 + bytes &&
                             target.bytes().size() + bytes <= limits_.leaf_bytes;
    if (!keeps_shape) {
        erase_in_leaf(from, rank, rank + 1);
        return add_in_order(element);
    }
    source.erase(rank, rank + 1);
    target.insert(target.columns().place_of(element), element, element.print);
    order_.move_one(from, to);
}

void PagedZset::write_leaf(PageNumber page, std::span<const ZsetElement> elements) {
    PackedZset leaf;
    leaf.assign(elements);
    in_order_.write(page, leaf.bytes());
}

void PagedZset::add_in_order(const Printed& element) {
    if (!order_.empty()) return add_to_leaf(find_leaf(element), element);
    const PageNumber page = numbers_.take(in_order_);
    write_leaf(page, {static_cast<const ZsetElement*>(&element), 1});
    order_.push_back({page, 1, element.score});
}

void PagedZset::add_to_leaf(const Place& place, const Printed& element) {
    PackedZset leaf(in_order_, place.leaf.page);
    const ZsetColumns columns = leaf.columns();
    const size_t here = columns.place_of(element), count = columns.size();
    if (leaf.bytes().size() + element.member.size() + kBesideMember <= limits_.leaf_bytes) {
        leaf.insert(here, element, element.print);
        return order_.set_count(place, count + 1);
    }
    // A long member stays alone in its leaf, or each change of a neighbour would move its bytes. The border
    // lies at its score, so that later elements go to the other leaf.
    const bool is_long = element.member.size() > limits_.leaf_bytes;
    if (here == 0 || here == count) {
        if (is_long) return add_leaf(place, element, here == 0, element.score);
        if (count == 1) return add_leaf(place, element, here == 0, columns.score_at(0));
        // A split at either end leaves a full leaf, which suits sorted inserts.
        const size_t rank = order_.elements_before(place) + here;
        if (rank == 0) return add_leaf(place, element, true, columns.score_at(0));
        if (rank == order_.size()) return add_leaf(place, element, false, element.score);
    }
    split(place, leaf, is_long ? here : count / 2);
    add_in_order(element);
}

/// Gives the element a new leaf beside the one at the place. `border` becomes the `low` of the second of
/// them.
void PagedZset::add_leaf(const Place& place, const ZsetElement& element, bool before, double border) {
    const PageNumber page = numbers_.take(in_order_);
    write_leaf(page, {&element, 1});
    if (!before) return order_.insert_after(place, {page, 1, border});
    order_.replace_leaf(place, page, 1);
    order_.insert_after(place, {place.leaf.page, place.leaf.count, border});
}

void PagedZset::split(const Place& place, PackedZset& leaf, size_t kept) {
    const ZsetColumns columns = leaf.columns();
    std::vector<ZsetElement> moved;
    moved.reserve(columns.size() - kept);
    for (size_t rank = kept; rank < columns.size(); ++rank) moved.push_back(columns.at(rank));
    const CountedTree::Child second{numbers_.take(in_order_), moved.size(), moved[0].score};
    write_leaf(second.page, moved);
    leaf.erase(kept, columns.size());
    order_.set_count(place, kept);
    order_.insert_after(place, second);
}

/// Removes the ranks from the hash table. Its pages have the scores, so they need no list of the members.
void PagedZset::sweep_by_hash(size_t first, size_t end) {
    const auto copy_at = [this](size_t rank, std::string& member) {
        const Run run = run_at(rank);
        const ZsetElement element = ZsetColumns(run.elements).at(rank - run.first);
        return ZsetElement{member.assign(element.member), element.score};
    };
    std::string lowest_member, highest_member;
    const ZsetElement lowest = copy_at(first, lowest_member), highest = copy_at(end - 1, highest_member);
    members_.erase_if(
        [&](const ZsetElement& element) { return !(element < lowest) && !(highest < element); });
}

void PagedZset::erase_ranks(size_t first, size_t end) {
    const bool is_swept = first < end && members_.is_worth_a_sweep(end - first);
    if (is_swept) sweep_by_hash(first, end);
    while (first < end) {
        pages_.pass();
        const Place place = order_.find(first);
        const size_t here = first - place.skipped;
        const size_t here_end = std::min<size_t>(place.leaf.count, end - place.skipped);
        if (!is_swept) {
            const ZsetColumns leaf = leaf_at(place);
            if (here_end - here > 1) prefetch_members(leaf, here, here_end);
            for (size_t rank = here; rank < here_end; ++rank)
                erase_by_hash(leaf.member_at(rank), MemberHash(leaf.member_at(rank)));
        }
        erase_in_leaf(place, here, here_end);
        end -= here_end - here;
    }
}

void PagedZset::pop(bool highest, const ZsetValue::Popped& popped) {
    const Place place = order_.find(highest ? size() - 1 : 0);
    PackedZset leaf(in_order_, place.leaf.page);
    const size_t left = place.leaf.count - 1, rank = highest ? left : 0;
    const ZsetElement element = leaf.columns().at(rank);
    popped(element);
    erase_by_hash(element.member, MemberHash(element.member));
    if (left == 0) {
        erase_in_leaf(place, 0, 1);
    } else {
        // An end leaf may be small, so it isn't joined with its neighbour.
        leaf.erase(rank, rank + 1);
        order_.set_count(place, left);
    }
    if (left % kPopsAhead == 0 && is_worth_prefetching()) prefetch_pops(highest);
}

void PagedZset::erase_in_leaf(const Place& place, size_t first, size_t end) {
    if (end - first == place.leaf.count) {
        numbers_.give_back(in_order_, place.leaf.page);
        order_.erase(place);
        return;
    }
    PackedZset leaf(in_order_, place.leaf.page);
    const size_t size = leaf.bytes().size();
    leaf.erase(first, end);
    order_.set_count(place, place.leaf.count - (end - first));
    // A merge is tried only now and then, since the next leaf is usually too large.
    const size_t left = leaf.bytes().size();
    if (left <= limits_.leaf_bytes / 4 && std::bit_width(left) < std::bit_width(size)) join_with_next(place);
}

/// Merges two leaves if they fit into one.
void PagedZset::join_with_next(const Place& leaf) {
    const size_t rank = order_.elements_before(leaf);
    const Place place = order_.find(rank);
    const size_t border = place.skipped + place.leaf.count;
    if (border == order_.size()) return;
    const Place next = order_.find(border);
    // A leaf of another parent must stay behind that parent's separator.
    if (next.path.back().page != place.path.back().page || !in_order_.is_at_hand(next.leaf.page)) return;
    const std::string_view first = in_order_.read(place.leaf.page), second = in_order_.read(next.leaf.page);
    if (first.size() + second.size() > limits_.leaf_bytes * 3 / 4) return;
    std::vector<ZsetElement> elements;
    for (const ZsetColumns& each : {ZsetColumns(first), ZsetColumns(second)})
        for (size_t i = 0; i < each.size(); ++i) elements.push_back(each.at(i));
    const size_t count = elements.size();
    write_leaf(place.leaf.page, elements);
    numbers_.give_back(in_order_, next.leaf.page);
    order_.erase(next);
    order_.set_count(order_.find(rank), count);
}

void PagedZset::fill(const std::vector<ZsetElement>& elements) {
    TORC_CHECK(order_.empty());
    for (size_t next = 0; next < elements.size();) {
        const size_t first = next;
        // Each leaf keeps some room for inserts.
        for (size_t bytes = 0; next < elements.size(); ++next) {
            bytes += elements[next].member.size() + kBesideMember;
            if (next != first && bytes > limits_.leaf_bytes * 2 / 3) break;
        }
        const CountedTree::Child child{numbers_.take(in_order_), next - first, elements[first].score};
        write_leaf(child.page, std::span(elements).subspan(first, next - first));
        order_.push_back(child);
    }
    members_.fill(std::span(elements),
                  [](const ZsetElement& element) { return element.member.size() + kUsuallyBesideMember; });
}

void PagedZset::add_by_hash(const ZsetElement& element) {
    members_.change(element.member, [&](Bucket& page) {
        page.elements.insert(page.size(), element, ZsetColumns::fingerprint(element.member));
        return true;
    });
}

void PagedZset::complete_hash_table() {
    std::vector<size_t> repeated;  // ranks
    std::optional<std::string> last_kept;
    for (size_t rank = 0; rank < size();) {
        const std::string bytes(run_at(rank).elements);
        const ZsetColumns leaf(bytes);
        for (size_t i = 0; i < leaf.size(); ++i, ++rank) {
            const ZsetElement element = leaf.at(i);
            const auto hashed_score = score(element.member);
            if (!hashed_score) add_by_hash(element);
            if (hashed_score.value_or(element.score) != element.score || element.member == last_kept)
                repeated.push_back(rank);
            else
                last_kept = element.member;
        }
        pages_.pass();
    }
    for (const size_t rank : std::views::reverse(repeated)) {
        const Place place = order_.find(rank);
        erase_in_leaf(place, rank - place.skipped, rank - place.skipped + 1);
    }
}

}  // namespace torc
