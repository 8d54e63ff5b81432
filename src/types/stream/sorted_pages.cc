#include "types/stream/sorted_pages.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"

namespace torc {
namespace {
namespace sorted_pages_cc {

/// One key with its value, and their place in the page.
struct Slot {
    size_t begin = 0, end = 0;
    std::string_view key, value;

    PageNumber child() const { return load_le<PageNumber>(value.data()); }
    size_t value_at() const { return end - value.size(); }
};

inline Slot slot_at(std::string_view page, size_t begin) {
    const char* at = page.data() + begin;
    const size_t key_bytes = read_varint(at), value_bytes = read_varint(at);
    const size_t end = static_cast<size_t>(at - page.data()) + key_bytes + value_bytes;
    return {begin, end, {at, key_bytes}, {at + key_bytes, value_bytes}};
}

/// Keys are short and mostly differ early, so a call of memcmp would cost more than it saves.
inline bool is_less(std::string_view a, std::string_view b) {
    const size_t common = std::min(a.size(), b.size());
    size_t i = 0;
    while (i + 4 <= common && load_le<uint32_t>(a.data() + i) == load_le<uint32_t>(b.data() + i)) i += 4;
    while (i < common && a[i] == b[i]) ++i;
    return i == common ? a.size() < b.size() : static_cast<uint8_t>(a[i]) < static_cast<uint8_t>(b[i]);
}

/// The first slot whose key isn't less than `key`. If there is none, an empty slot at the end of the page.
Slot lower_bound(std::string_view leaf, std::string_view key) {
    for (size_t at = 0; at != leaf.size();) {
        const Slot slot = slot_at(leaf, at);
        if (!is_less(slot.key, key)) return slot;
        at = slot.end;
    }
    return {leaf.size(), leaf.size(), {}, {}};
}

bool has_key(const Slot& slot, std::string_view key) {
    return slot.begin != slot.end && slot.key == key;
}

Slot child_for(std::string_view inner, std::string_view key) {
    Slot slot = slot_at(inner, 0);
    while (slot.end != inner.size()) {
        const Slot next = slot_at(inner, slot.end);
        if (is_less(key, next.key)) break;
        slot = next;
    }
    return slot;
}

Slot last_slot(std::string_view page) {
    Slot slot = slot_at(page, 0);
    while (slot.end != page.size()) slot = slot_at(page, slot.end);
    return slot;
}

std::vector<Slot> slots_of(std::string_view page) {
    std::vector<Slot> slots;
    for (size_t at = 0; at != page.size(); at = slots.back().end) slots.push_back(slot_at(page, at));
    return slots;
}

size_t slot_bytes(std::string_view key, std::string_view value) {
    return varint_size(key.size()) + varint_size(value.size()) + key.size() + value.size();
}

void write_slot(char* to, std::string_view key, std::string_view value) {
    to = write_varint(write_varint(to, key.size()), value.size());
    std::ranges::copy(value, std::ranges::copy(key, to).out);
}

void append_slot(std::string& to, std::string_view key, std::string_view value) {
    const size_t begin = to.size();
    to.resize(begin + slot_bytes(key, value));
    write_slot(to.data() + begin, key, value);
}

std::string child_value(PageNumber page) {
    std::string value;
    append_le(value, page);
    return value;
}

/// Splices only the bytes that differ, since the log records what is spliced.
void replace_value(PageSet& pages, PageNumber page, const Slot& slot, std::string_view value) {
    if (slot.value.size() != value.size()) {
        const std::string key(slot.key);
        write_slot(pages.splice(page, slot.begin, slot.end - slot.begin, slot_bytes(key, value)), key, value);
        return;
    }
    size_t first = 0, end = value.size();
    while (first < end && value[first] == slot.value[first]) ++first;
    while (first < end && value[end - 1] == slot.value[end - 1]) --end;
    if (first == end) return;
    std::ranges::copy(value.substr(first, end - first),
                      pages.splice(page, slot.value_at() + first, end - first, end - first));
}

}  // namespace sorted_pages_cc
}  // namespace

SortedPages::SortedPages(StreamPages pages, std::string_view root)
    : pages_(pages), root_{load_le<PageNumber>(root.data()), static_cast<uint8_t>(root[4])} {}

void SortedPages::save(std::string& to) const {
    append_le(to, root_.page);
    to += static_cast<char>(root_.height);
}

// ---- reading

PageNumber SortedPages::leaf_of(std::string_view key) const {
    PageNumber page = root_.page;
    for (unsigned height = root_.height; height != 0; --height)
        page = sorted_pages_cc::child_for(pages_.set->read(page), key).child();
    return page;
}

std::optional<std::string_view> SortedPages::find(std::string_view key) const {
    using namespace sorted_pages_cc;
    if (root_.page == PageNumbers::kNone) return std::nullopt;
    const Slot slot = lower_bound(pages_.set->read(leaf_of(key)), key);
    return has_key(slot, key) ? std::optional(slot.value) : std::nullopt;
}

std::optional<std::string_view> SortedPages::last_key() const {
    using namespace sorted_pages_cc;
    if (root_.page == PageNumbers::kNone) return std::nullopt;
    PageNumber page = root_.page;
    for (unsigned height = root_.height; height != 0; --height)
        page = last_slot(pages_.set->read(page)).child();
    return last_slot(pages_.set->read(page)).key;
}

std::optional<std::string_view> SortedPages::last_key_below(Node node, std::string_view end) const {
    using namespace sorted_pages_cc;
    const std::vector<Slot> slots = slots_of(pages_.set->read(node.page));
    for (size_t i = slots.size(); i-- != 0;) {
        const bool is_first_child = node.height != 0 && i == 0;
        if (!is_first_child && !is_less(slots[i].key, end)) continue;
        if (node.height == 0) return slots[i].key;
        if (const auto key = last_key_below({slots[i].child(), node.height - 1}, end)) return key;
    }
    return std::nullopt;
}

void SortedPages::read_all() const {
    walk({}, [](std::string_view, std::string_view) { return true; });
}

void SortedPages::walk(std::string_view from, const Look& look) const {
    if (root_.page != PageNumbers::kNone) walk_below(root_, from, look);
}

bool SortedPages::walk_below(Node node, std::string_view from, const Look& look) const {
    using namespace sorted_pages_cc;
    PageSet& pages = *pages_.set;
    const std::string_view page = pages.read(node.page);
    const size_t first = (node.height == 0 ? lower_bound(page, from) : child_for(page, from)).begin;
    for (size_t at = first; at != page.size();) {
        const Slot slot = slot_at(page, at);
        // A walk that leaves its first child probably needs the others too.
        if (node.height != 0 && at != first && !pages.is_at_hand(slot.child()))
            for (const Slot& next : slots_of(page.substr(slot.end))) pages.fetch_too(next.child());
        const bool goes_on = node.height == 0 ? look(slot.key, slot.value)
                                              : walk_below({slot.child(), node.height - 1}, from, look);
        if (!goes_on) return false;
        at = slot.end;
    }
    return true;
}

// ---- adding and changing

char* SortedPages::writable(std::string_view key, size_t offset, size_t count) {
    using namespace sorted_pages_cc;
    TORC_CHECK(root_.page != PageNumbers::kNone);
    const PageNumber leaf = leaf_of(key);
    const Slot slot = lower_bound(pages_.set->read(leaf), key);
    TORC_CHECK(has_key(slot, key) && offset + count <= slot.value.size());
    return pages_.set->splice(leaf, slot.value_at() + offset, count, count);
}

void SortedPages::put(std::string_view key, std::string_view value) {
    using namespace sorted_pages_cc;
    std::string root;
    if (root_.page == PageNumbers::kNone) {
        append_slot(root, key, value);
    } else if (const auto sibling = put_below(root_, key, value)) {
        append_slot(root, {}, child_value(root_.page));
        append_slot(root, sibling->key, child_value(sibling->page));
        ++root_.height;
    } else {
        return;
    }
    root_.page = pages_.numbers->take(*pages_.set);
    pages_.set->write(root_.page, root);
}

std::optional<SortedPages::Sibling> SortedPages::put_below(Node node, std::string_view key,
                                                           std::string_view value) {
    using namespace sorted_pages_cc;
    const std::string_view page = pages_.set->read(node.page);
    if (node.height == 0) {
        const Slot slot = lower_bound(page, key);
        if (!has_key(slot, key)) return insert(node, slot.begin, key, value);
        replace_value(*pages_.set, node.page, slot, value);
        return split_if_full(node, 0);
    }
    const Slot slot = child_for(page, key);
    const Node child{slot.child(), node.height - 1, node.is_last && slot.end == page.size()};
    const auto sibling = put_below(child, key, value);
    return sibling ? insert(node, slot.end, sibling->key, child_value(sibling->page)) : std::nullopt;
}

std::optional<SortedPages::Sibling> SortedPages::insert(Node node, size_t offset, std::string_view key,
                                                        std::string_view value) {
    using namespace sorted_pages_cc;
    write_slot(pages_.set->splice(node.page, offset, 0, slot_bytes(key, value)), key, value);
    return split_if_full(node, offset);
}

std::optional<SortedPages::Sibling> SortedPages::split_if_full(Node node, size_t changed_at) {
    using namespace sorted_pages_cc;
    const std::string_view page = pages_.set->read(node.page);
    if (page.size() <= kPageBytes) return std::nullopt;
    const std::vector<Slot> slots = slots_of(page);
    // With two children on each side the height stays logarithmic, even if each key fills a page.
    const size_t fewest = node.height == 0 ? 1 : 2;
    if (slots.size() < 2 * fewest) return std::nullopt;
    // Rising keys leave full pages behind.
    const bool is_appended = node.is_last && changed_at == slots.back().begin;
    size_t kept = fewest;
    while (kept + fewest < slots.size() && (is_appended || slots[kept].begin < page.size() / 2)) ++kept;

    std::string_view key = slots[kept].key;
    if (node.height == 0) {
        const char* const differs = std::ranges::mismatch(key, slots[kept - 1].key).in1;
        key = key.substr(0, static_cast<size_t>(differs - key.data()) + 1);
    }
    Sibling sibling{std::string(key), pages_.numbers->take(*pages_.set)};
    const std::string moved(page.substr(slots[kept].begin));
    pages_.set->write(sibling.page, moved);
    pages_.set->splice(node.page, slots[kept].begin, moved.size(), 0);
    return sibling;
}

// ---- building

void SortedPages::Builder::add_at(size_t height, std::string_view key, std::string_view value) {
    using namespace sorted_pages_cc;
    if (height == open_.size()) open_.emplace_back();
    const size_t fewest = height == 0 ? 1 : 2;
    if (open_[height].keys >= fewest && open_[height].bytes.size() + slot_bytes(key, value) > kPageBytes)
        close_page(height);
    append_slot(open_[height].bytes, key, value);
    ++open_[height].keys;
}

void SortedPages::Builder::close_page(size_t height) {
    using namespace sorted_pages_cc;
    const std::string bytes = std::exchange(open_[height], {}).bytes;
    const PageNumber page = pages_.numbers->take(*pages_.set);
    pages_.set->write(page, bytes);
    add_at(height + 1, slot_at(bytes, 0).key, child_value(page));
}

SortedPages SortedPages::Builder::finish() {
    SortedPages map(pages_);
    if (open_.empty()) return map;
    for (; map.root_.height + 1 < open_.size(); ++map.root_.height) close_page(map.root_.height);
    map.root_.page = pages_.numbers->take(*pages_.set);
    pages_.set->write(map.root_.page, open_.back().bytes);
    return map;
}

// ---- removing

bool SortedPages::erase(std::string_view key) {
    if (root_.page == PageNumbers::kNone || !erase_below(root_, key)) return false;
    for (;;) {
        const std::string_view page = pages_.set->read(root_.page);
        Node next;
        if (!page.empty()) {
            const sorted_pages_cc::Slot first = sorted_pages_cc::slot_at(page, 0);
            if (root_.height == 0 || first.end != page.size()) return true;
            next = {first.child(), root_.height - 1};
        }
        pages_.numbers->give_back(*pages_.set, root_.page);
        root_ = next;
        if (root_.page == PageNumbers::kNone) return true;
    }
}

bool SortedPages::erase_below(Node node, std::string_view key) {
    using namespace sorted_pages_cc;
    PageSet& pages = *pages_.set;
    const std::string_view page = pages.read(node.page);
    const Slot slot = node.height == 0 ? lower_bound(page, key) : child_for(page, key);
    if (node.height == 0 ? !has_key(slot, key) : !erase_below({slot.child(), node.height - 1}, key))
        return false;
    const size_t child_bytes = node.height == 0 ? 0 : pages.read(slot.child()).size();
    if (child_bytes == 0) {
        if (node.height != 0) pages_.numbers->give_back(pages, slot.child());
        pages.splice(node.page, slot.begin, slot.end - slot.begin, 0);
    } else if (child_bytes <= kPageBytes / 4 && !join_children(node, slot.begin) && slot.begin != 0) {
        Slot before = slot_at(page, 0);
        while (before.end != slot.begin) before = slot_at(page, before.end);
        join_children(node, before.begin);
    }
    return true;
}

/// Appends the next child to the one at `left_at`. False, with nothing changed, if they don't fit one page.
bool SortedPages::join_children(Node parent, size_t left_at) {
    using namespace sorted_pages_cc;
    PageSet& pages = *pages_.set;
    const std::string_view page = pages.read(parent.page);
    const Slot left = slot_at(page, left_at);
    if (left.end == page.size()) return false;
    const Slot right = slot_at(page, left.end);
    if (!pages.is_at_hand(left.child()) || !pages.is_at_hand(right.child())) return false;
    const size_t left_bytes = pages.read(left.child()).size();
    std::string_view rest = pages.read(right.child());
    if (left_bytes + rest.size() > kPageBytes * 3 / 4) return false;
    std::string moved;
    if (parent.height > 1) {
        const Slot first = slot_at(rest, 0);
        append_slot(moved, right.key, first.value);
        rest.remove_prefix(first.end);
    }
    moved += rest;
    std::ranges::copy(moved, pages.splice(left.child(), left_bytes, 0, moved.size()));
    pages_.numbers->give_back(pages, right.child());
    pages.splice(parent.page, right.begin, right.end - right.begin, 0);
    return true;
}

void SortedPages::clear() {
    if (root_.page != PageNumbers::kNone) free_below(root_);
    root_ = {};
}

void SortedPages::free_below(Node node) {
    if (node.height != 0)
        for (const sorted_pages_cc::Slot& slot : sorted_pages_cc::slots_of(pages_.set->read(node.page)))
            free_below({slot.child(), node.height - 1});
    pages_.numbers->give_back(*pages_.set, node.page);
}

}  // namespace torc
