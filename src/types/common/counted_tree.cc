#include "types/common/counted_tree.h"

#include <algorithm>
#include <cstring>

namespace torc {

void CountedTree::store_child(char* at, const Child& child) {
    store_le(at, child.page);
    store_le(at + 4, child.count);
    store_le(at + 12, std::bit_cast<uint64_t>(child.low));
}

void CountedTree::set_child(std::string& node, size_t index, const Child& child) {
    store_child(node.data() + index * kChild, child);
}

void CountedTree::insert_child(std::string& node, size_t index, const Child& child) {
    node.insert(index * kChild, kChild, '\0');
    set_child(node, index, child);
}

uint64_t CountedTree::count_of(std::string_view node) {
    uint64_t sum = 0;
#pragma GCC unroll 4
    for (size_t at = kCountAt; at < node.size(); at += kChild) sum += load_le<uint64_t>(node.data() + at);
    return sum;
}

// Both find() and elements_before() add up counts from the nearer end of a node, since its parent has the
// sum.
CountedTree::Place CountedTree::find(uint64_t index) const {
    Place place{top_.child, 0, {}};
    for (unsigned level = 0; level < top_.height; ++level) {
        const std::string_view node = pages_.read(place.leaf.page);
        const size_t last = children_of(node) - 1;
        const uint64_t wanted = index - place.skipped;
        size_t i = 0;
        uint64_t before = 0;
        if (wanted <= place.leaf.count / 2) {
            while (i < last && before + child_at(node, i).count <= wanted)
                before += child_at(node, i++).count;
        } else {
            i = last;
            before = place.leaf.count - child_at(node, i).count;
            while (i > 0 && before > wanted) before -= child_at(node, --i).count;
        }
        place.path.push_back({place.leaf.page, static_cast<uint32_t>(i)});
        place.skipped += before;
        place.leaf = child_at(node, i);
    }
    return place;
}

uint64_t CountedTree::elements_before(const Place& place) const {
    uint64_t sum = 0, in_node = top_.child.count;
    for (const Place::Step& step : place.path) {
        const std::string_view node = pages_.read(step.page);
        const size_t border = step.index * kChild;
        sum += border <= node.size() / 2 ? count_of(node.substr(0, border))
                                         : in_node - count_of(node.substr(border));
        in_node = child_at(node, step.index).count;
    }
    return sum;
}

std::vector<PageNumber> CountedTree::following(const Place& place, uint64_t elements) const {
    std::vector<PageNumber> found;
    if (place.path.empty()) return found;
    const std::string_view node = pages_.read(place.path.back().page);
    for (size_t i = place.path.back().index + 1; i < children_of(node) && elements > 0; ++i) {
        const Child child = child_at(node, i);
        found.push_back(child.page);
        elements -= std::min(elements, child.count);
    }
    return found;
}

/// Splices only the bytes that change, since the log records them: the upper seven change only by a carry.
void CountedTree::add_to_count(const Place::Step& step, int64_t count) {
    constexpr size_t kLowBytes = sizeof(uint8_t), kHighBytes = sizeof(uint64_t) - kLowBytes;
    const size_t offset = step.index * kChild + kCountAt;
    char* const low = pages_.splice(step.page, offset, kLowBytes, kLowBytes);
    const int64_t sum = load_le<uint8_t>(low) + count;
    store_le(low, static_cast<uint8_t>(sum));
    const int64_t carry = sum >> (8 * kLowBytes);
    if (carry == 0) return;
    char* const high = pages_.splice(step.page, offset + kLowBytes, kHighBytes, kHighBytes);
    char word[sizeof(uint64_t)] = {};
    std::memcpy(word, high, kHighBytes);
    store_le(word, load_le<uint64_t>(word) + static_cast<uint64_t>(carry));
    std::memcpy(high, word, kHighBytes);
}

void CountedTree::add_to_counts(const Place::Path& path, int64_t count) {
    if (count == 0) return;
    for (const Place::Step& step : path) add_to_count(step, count);
    top_.child.count += static_cast<uint64_t>(count);
}

void CountedTree::move_one(const Place& from, const Place& to) {
    size_t level = 0;
    while (level < from.path.size() && from.path[level].index == to.path[level].index) ++level;
    for (; level < from.path.size(); ++level) {
        add_to_count(from.path[level], -1);
        add_to_count(to.path[level], 1);
    }
}

void CountedTree::set_count(const Place& place, uint64_t count) {
    add_to_counts(place.path, static_cast<int64_t>(count - place.leaf.count));
}

void CountedTree::replace_leaf(const Place& place, PageNumber page, uint64_t count) {
    set_count(place, count);
    if (place.path.empty()) {
        top_.child.page = page;
        return;
    }
    const Place::Step& step = place.path.back();
    store_le(pages_.splice(step.page, step.index * kChild, sizeof page, sizeof page), page);
}

void CountedTree::push_front(const Child& leaf) {
    if (empty()) {
        top_ = {leaf, 0};
        return;
    }
    insert(find(0).path, 0, leaf);
}

void CountedTree::push_back(const Child& leaf) {
    if (empty()) {
        top_ = {leaf, 0};
        return;
    }
    Place last = find(size() - 1);
    insert(last.path, UINT32_MAX, leaf);
}

void CountedTree::insert_after(const Place& place, const Child& leaf) {
    insert(place.path, place.path.empty() ? 1 : place.path.back().index + 1, leaf);
}

/// Inserts a child into the path's last node at `index`, or last if that is beyond the end.
void CountedTree::insert(Place::Path path, uint32_t index, Child child) {
    const uint64_t added = child.count;
    while (!path.empty()) {
        const PageNumber page = path.back().page;
        path.pop_back();
        const size_t children = children_of(pages_.read(page));
        index = std::min(index, static_cast<uint32_t>(children));
        store_child(pages_.splice(page, index * kChild, 0, kChild), child);
        if (children < max_children_) {
            add_to_counts(path, static_cast<int64_t>(added));
            return;
        }
        // A split at either end leaves a full node, which suits pushes.
        const size_t kept = index == children ? children : index == 0 ? 1 : (children + 1) / 2;
        const PageNumber next = numbers_.take(pages_);
        std::string& left = pages_.edit(page);
        std::string& right = pages_.make(next);
        right.assign(left, kept * kChild);
        left.resize(kept * kChild);
        Child left_child{page, count_of(left)};
        child = {next, count_of(right), child_at(right, 0).low};
        if (path.empty()) {
            top_.child = left_child;
            index = 1;
            break;
        }
        const Place::Step& above = path.back();
        left_child.low = child_at(pages_.read(above.page), above.index).low;
        store_child(pages_.splice(above.page, above.index * kChild, kChild, kChild), left_child);
        index = above.index + 1;
    }
    const PageNumber page = numbers_.take(pages_);
    std::string& node = pages_.make(page);
    insert_child(node, 0, top_.child);
    insert_child(node, std::min<uint32_t>(index, 1), child);
    top_ = {{page, top_.child.count + child.count}, static_cast<uint8_t>(top_.height + 1)};
}

void CountedTree::erase(const Place& place) {
    add_to_counts(place.path, -static_cast<int64_t>(place.leaf.count));
    Place::Path path = place.path;
    while (!path.empty()) {
        const Place::Step step = path.back();
        if (children_of(pages_.read(step.page)) > 1) {
            pages_.splice(step.page, step.index * kChild, kChild, 0);
            break;
        }
        numbers_.give_back(pages_, step.page);
        path.pop_back();
    }
    if (path.empty()) {
        top_ = {};
        return;
    }
    join_small(path, path.size() - 1);
    while (top_.height > 0) {
        const std::string_view node = pages_.read(top_.child.page);
        if (children_of(node) > 1) break;
        const Child only = child_at(node, 0);
        numbers_.give_back(pages_, top_.child.page);
        top_ = {only, static_cast<uint8_t>(top_.height - 1)};
    }
}

/// Merges a small node with its neighbour, and then checks their parent.
void CountedTree::join_small(const Place::Path& path, size_t level) {
    for (; level > 0; --level) {
        const size_t children = children_of(pages_.read(path[level].page));
        if (children > max_children_ / 4) return;
        const Place::Step& above = path[level - 1];
        const std::string_view parent = pages_.read(above.page);
        if (children_of(parent) < 2) continue;
        const size_t first = above.index + 1 < children_of(parent) ? above.index : above.index - 1;
        const Child left = child_at(parent, first);
        const Child right = child_at(parent, first + 1);
        if (children_of(pages_.read(left.page)) + children_of(pages_.read(right.page)) >
            max_children_ * 3 / 4)
            return;
        std::string& both = pages_.edit(left.page);
        const size_t border = children_of(both);
        both.append(pages_.read(right.page));
        Child behind = child_at(both, border);
        behind.low = right.low;
        set_child(both, border, behind);
        std::string& joined = pages_.edit(above.page);
        set_child(joined, first, {left.page, left.count + right.count, left.low});
        joined.erase((first + 1) * kChild, kChild);
        numbers_.give_back(pages_, right.page);
    }
}

}  // namespace torc
