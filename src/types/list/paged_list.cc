#include "types/list/paged_list.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"
#include "base/memory/allocation.h"
#include "types/list/list_run.h"
#include "types/list/packed_list.h"

namespace torc {
namespace {

constexpr uint8_t kInPages = 1;  // in the layout byte
constexpr size_t kNumbersAt = 9;
constexpr size_t kEndsAt = 17;
constexpr size_t kTreeAt = 33;
constexpr size_t kPageRecordBytes = 24;  // in memory, beside the page: a record's header and the page's name

CountedTree::Child end_at(std::string_view record, size_t at) {
    return {load_le<PageNumber>(record.data() + at), load_le<uint32_t>(record.data() + at + 4)};
}

CountedTree::Top top_of(std::string_view record) {
    return {{load_le<PageNumber>(record.data() + kTreeAt), load_le<uint64_t>(record.data() + kTreeAt + 4)},
            static_cast<uint8_t>(record[kTreeAt + 12])};
}

std::string_view checked(std::string_view record) {
    TORC_CHECK(record.size() == PagedList::kRecordBytes);
    return record;
}

}  // namespace

PagedList::PagedList(PageSet& pages, const ListLimits& limits)
    : pages_(pages), limits_(limits), tree_(pages, numbers_, {}, limits.node_children) {}

PagedList::PagedList(PageSet& pages, std::string_view record, const ListLimits& limits)
    : pages_(pages),
      limits_(limits),
      numbers_(load_le<PageNumber>(checked(record).data() + kNumbersAt),
               load_le<PageNumber>(record.data() + kNumbersAt + 4)),
      head_(end_at(record, kEndsAt)),
      tail_(end_at(record, kEndsAt + 8)),
      tree_(pages, numbers_, top_of(record), limits.node_children) {}

std::string_view PagedList::record(uint8_t flags) const {
    char* const record = record_.data();
    record[0] = static_cast<char>(flags | kInPages);
    store_le(record + 1, pages_.collection());
    store_le(record + kNumbersAt, numbers_.bound());
    store_le(record + kNumbersAt + 4, numbers_.first_free());
    const auto save_end = [](char* at, const Leaf& end) {
        store_le(at, end.page);
        store_le(at + 4, static_cast<uint32_t>(end.count));
    };
    save_end(record + kEndsAt, head_);
    save_end(record + kEndsAt + 8, tail_);
    store_le(record + kTreeAt, tree_.top().child.page);
    store_le(record + kTreeAt + 4, tree_.top().child.count);
    record[kTreeAt + 12] = static_cast<char>(tree_.top().height);
    return {record, kRecordBytes};
}

PagedList::Run PagedList::run_at(size_t index, size_t ahead) const {
    const auto run = [&](const Leaf& leaf, size_t at) { return Run{pages_.read(leaf.page), leaf.count, at}; };
    if (index < head_.count) return run(head_, index);
    index -= head_.count;
    if (index >= tree_.size()) return run(tail_, index - tree_.size());
    const CountedTree::Place place = tree_.find(index);
    if (ahead != 0 && !pages_.is_at_hand(place.leaf.page))
        for (const PageNumber page : tree_.following(place, ahead)) pages_.fetch_too(page);
    return run(place.leaf, index - place.skipped);
}

ValueBytes PagedList::bytes_of(const Leaf& leaf) {
    ValueBytes bytes(pages_.read(leaf.page));
    bytes.change_in(pages_, leaf.page);
    return bytes;
}

void PagedList::add_to_leaf(Leaf& leaf, size_t index, std::string_view element) {
    ValueBytes bytes = bytes_of(leaf);
    list_run::Editor(bytes, 0, leaf.count++).insert(index, element);
}

PagedList::Leaf PagedList::split(Leaf& leaf) {
    const std::string_view run = pages_.read(leaf.page);
    const size_t first = list_run::offset_of(run, leaf.count, 0);
    size_t kept = 0;
    size_t offset = first;
    while (kept + 1 < leaf.count && (kept == 0 || offset < run.size() / 2)) {
        offset = list_run::offset_after(run, offset);
        ++kept;
    }
    const Leaf second{numbers_.take(pages_), leaf.count - kept};
    pages_.make(second.page).append(run.substr(0, first)).append(run.substr(offset));
    pages_.splice(leaf.page, offset, run.size() - offset, 0);
    leaf.count = kept;
    return second;
}

void PagedList::push_back(std::string_view element) {
    push(End::tail, element);
}
void PagedList::push_front(std::string_view element) {
    push(End::head, element);
}

/// Whether an end of `size` bytes takes an entry. Above the limit it does until it fits a size class well.
bool PagedList::takes_more(size_t size, size_t added) const {
    if (size + added <= limits_.leaf_bytes) return true;
    if (size + added > 2 * limits_.leaf_bytes + kPageRecordBytes) return false;
    constexpr size_t kUnusedShare = 128;
    const size_t allocated = allocation_size(size + kPageRecordBytes);
    return allocated - size - kPageRecordBytes > std::min(added - 1, allocated / kUnusedShare);
}

void PagedList::push(End end, std::string_view element) {
    Leaf& leaf = end == End::head ? head_ : tail_;
    if (leaf.count == 0) {
        const Leaf& other = end == End::head ? tail_ : head_;
        return begin_end(end, element,
                         other.count == 0 ? begins_with_numbers_
                                          : pages_.is_at_hand(other.page) &&
                                                list_run::has_numbers(pages_.read(other.page)));
    }
    const std::string_view run = pages_.read(leaf.page);
    const bool has_numbers = list_run::has_numbers(run);
    if (has_numbers) {
        if (push_number(end, run, element)) return;
    } else if (const packed_list::Entry entry(element); takes_more(run.size(), entry.bytes())) {
        entry.write(pages_.splice(leaf.page, end == End::head ? 0 : run.size(), 0, entry.bytes()));
        ++leaf.count;
        return;
    }
    pass_on(end);
    begin_end(end, element, has_numbers);
}

/// Returns false if the end, which is this run of numbers, has no room for the element.
bool PagedList::push_number(End end, std::string_view run, std::string_view element) {
    Leaf& leaf = end == End::head ? head_ : tail_;
    const auto number = list_run::as_number(element);
    // Another kind of element turns the run into a packed list, where a number takes up to five times as
    // much.
    constexpr size_t kMaxGrowth = 5;
    const bool fits = number ? takes_more(run.size(), varint_size(*number))
                             : run.size() * kMaxGrowth + element.size() <= limits_.leaf_bytes;
    if (fits) add_to_leaf(leaf, end == End::head ? 0 : leaf.count, element);
    return fits;
}

void PagedList::begin_end(End end, std::string_view element, bool beside_numbers) {
    const PageNumber page = numbers_.take(pages_);
    (end == End::head ? head_ : tail_) = {page, 1};
    std::string& run = pages_.make(page);
    if (const auto number = beside_numbers ? list_run::as_number(element) : std::nullopt)
        append_varint(run.append(list_run::kNumbersMark), *number);
    else
        packed_list::append(run, element);
}

/// A full end becomes the other end if there is none, or else a leaf of the tree.
void PagedList::pass_on(End end) {
    const bool is_head = end == End::head;
    const Leaf full = std::exchange(is_head ? head_ : tail_, {});
    Leaf& other = is_head ? tail_ : head_;
    if (other.count == 0)
        other = full;
    else if (is_head)
        tree_.push_front(full);
    else
        tree_.push_back(full);
}

void PagedList::insert(size_t index, std::string_view element) {
    if (index == 0) return push_front(element);
    if (index == size()) return push_back(element);
    const bool in_head = index <= head_.count;
    const bool in_tail = !in_head && index > head_.count + tree_.size();
    if (in_head || in_tail) {
        Leaf& leaf = in_head ? head_ : tail_;
        add_to_leaf(leaf, in_head ? index : index - head_.count - tree_.size(), element);
        if (pages_.read(leaf.page).size() <= limits_.leaf_bytes || leaf.count == 1) return;
        const Leaf second = split(leaf);
        Leaf& other = in_head ? tail_ : head_;
        if (in_head && other.count == 0) {
            other = second;
        } else if (in_head) {
            tree_.push_front(second);
        } else {
            const Leaf first = std::exchange(tail_, second);
            if (other.count == 0)
                other = first;
            else
                tree_.push_back(first);
        }
        return;
    }
    // To the end of a leaf rather than the beginning of the next.
    CountedTree::Place place = tree_.find(index - head_.count - 1);
    Leaf leaf = place.leaf;
    add_to_leaf(leaf, index - head_.count - place.skipped, element);
    if (pages_.read(leaf.page).size() <= limits_.leaf_bytes || leaf.count == 1)
        return tree_.set_count(place, leaf.count);
    const Leaf second = split(leaf);
    tree_.set_count(place, leaf.count);
    tree_.insert_after(place, second);
}

void PagedList::replace(size_t index, std::string_view element) {
    const auto in_leaf = [&](const Leaf& leaf, size_t at) {
        ValueBytes bytes = bytes_of(leaf);
        const size_t before = bytes.size();
        list_run::Editor(bytes, 0, leaf.count).replace(at, element);
        return bytes.size() > std::max(before, limits_.leaf_bytes) && leaf.count > 1;
    };
    bool too_long = false;
    if (index < head_.count) {
        too_long = in_leaf(head_, index);
    } else if (index - head_.count >= tree_.size()) {
        too_long = in_leaf(tail_, index - head_.count - tree_.size());
    } else {
        const CountedTree::Place place = tree_.find(index - head_.count);
        too_long = in_leaf(place.leaf, index - head_.count - place.skipped);
    }
    if (!too_long) return;
    // Erasing and inserting the element splits its leaf.
    const std::string copy(element);
    erase(index, 1);
    insert(index, copy);
}

size_t PagedList::erase_from(Leaf& leaf, size_t index, size_t count) {
    count = std::min(count, leaf.count - index);
    if (count == leaf.count) {
        numbers_.give_back(pages_, leaf.page);
        leaf = {};
        return count;
    }
    ValueBytes bytes = bytes_of(leaf);
    list_run::Editor(bytes, 0, leaf.count).erase(index, count);
    leaf.count -= count;
    return count;
}

void PagedList::erase(size_t index, size_t count) {
    while (count > 0) {
        if (index < head_.count) {
            count -= erase_from(head_, index, count);
        } else if (index - head_.count >= tree_.size()) {
            count -= erase_from(tail_, index - head_.count - tree_.size(), count);
        } else {
            const CountedTree::Place place = tree_.find(index - head_.count);
            Leaf leaf = place.leaf;
            count -= erase_from(leaf, index - head_.count - place.skipped, count);
            if (leaf.count == 0) {
                tree_.erase(place);
            } else {
                tree_.set_count(place, leaf.count);
                join(tree_.find(place.skipped));
            }
        }
    }
    settle_ends();
}

void PagedList::refill(End end) {
    const CountedTree::Place from = tree_.find(end == End::head ? 0 : tree_.size() - 1);
    (end == End::head ? head_ : tail_) = from.leaf;
    tree_.erase(from);
}

void PagedList::settle_ends() {
    if (head_.count == 0 && !tree_.empty()) refill(End::head);
    if (tail_.count == 0 && !tree_.empty()) refill(End::tail);
}

/// Merges a small leaf with the next one.
void PagedList::join(const CountedTree::Place& place) {
    const size_t size = pages_.read(place.leaf.page).size();
    if (size > limits_.leaf_bytes / 4) return;
    const uint64_t end = place.skipped + place.leaf.count;
    if (end >= tree_.size()) return;
    const CountedTree::Place next = tree_.find(end);
    if (!pages_.is_at_hand(next.leaf.page)) return;
    std::string_view more = pages_.read(next.leaf.page);
    if (size + more.size() > limits_.leaf_bytes * 3 / 4) return;
    if (list_run::has_numbers(more) != list_run::has_numbers(pages_.read(place.leaf.page))) return;
    more.remove_prefix(list_run::offset_of(more, next.leaf.count, 0));
    std::memcpy(pages_.splice(place.leaf.page, size, 0, more.size()), more.data(), more.size());
    numbers_.give_back(pages_, next.leaf.page);
    tree_.erase(next);
    tree_.set_count(tree_.find(place.skipped), place.leaf.count + next.leaf.count);
}

bool PagedList::fits(size_t bytes) const {
    if (tree_.top().height != 0) return false;
    size_t sum = 0;
    for (const Leaf& leaf : {head_, tree_.top().child, tail_}) {
        if (leaf.count == 0) continue;
        if (!pages_.is_at_hand(leaf.page)) return false;
        sum += pages_.read(leaf.page).size();
    }
    return sum <= bytes;
}

}  // namespace torc
