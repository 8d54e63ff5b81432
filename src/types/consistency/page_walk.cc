#include "types/consistency/page_walk.h"

#include <algorithm>

#include "base/bytes/byte_reader.h"
#include "base/hashing/hash.h"
#include "types/common/read_only_pages.h"
#include "types/list/list_run.h"
#include "types/list/packed_list.h"
#include "types/record_check.h"

namespace torc {
namespace {

bool is_run_of_numbers(std::string_view leaf, uint64_t count, const PageWalk::ElementCheck& check) {
    ByteReader in(leaf.substr(list_run::kNumbersMark.size()));
    for (; count != 0 && in.ok(); --count) in.varint();
    return in.ok() && in.at_end() && check({});
}

bool is_list_leaf(std::string_view leaf, uint64_t count, const PageWalk::ElementCheck& check) {
    if (list_run::has_numbers(leaf)) return is_run_of_numbers(leaf, count, check);
    // The padding allows reading the length of an entry that is cut short.
    const std::string padded = std::string(leaf).append(packed_list::kLongHead, '\0');
    size_t at = 0;
    for (; count != 0 && at < leaf.size(); --count) {
        const size_t bytes = packed_list::entry_bytes_at(&padded[at]);
        if (bytes > leaf.size() - at || !is_sound_entry(ValueType::list, leaf.substr(at, bytes)) ||
            !check(packed_list::element_at(&padded[at]).element()))
            return false;
        at += bytes;
    }
    return count == 0 && at == leaf.size();
}

}  // namespace

std::optional<std::string> copy_of_page(PageSet& pages, PageNumber page) {
    pages.pass();
    try {
        return std::string(pages.read(page));
    } catch (const ReadOnlyPages::Missing&) {
        return std::nullopt;
    }
}

void ItemSum::add(std::string_view item, uint64_t number, uint64_t times) {
    sum_ += hash64(item, number) * times;
}

PageNumber bound_of(std::string_view root) {
    constexpr size_t kBoundInRootAt = 9;
    return load_le<PageNumber>(root.data() + kBoundInRootAt);
}

CountedTree::Top load_tree_top(std::string_view bytes) {
    ByteReader in(bytes);
    return {{in.fixed<PageNumber>(), in.fixed<uint64_t>()}, in.fixed<uint8_t>()};
}

bool PageWalk::use(PageNumber number) {
    if (number >= is_used_.size() || is_used_[number]) return false;
    is_used_[number] = true;
    return true;
}

bool PageWalk::page(PageNumber number, const PageCheck& check) {
    if (!use(number)) return false;
    const auto bytes = copy_of_page(pages_, number);
    is_complete_ &= bytes.has_value();
    return !bytes || check(*bytes);
}

bool PageWalk::free_pages(PageNumber first) {
    for (PageNumber next = first; next != PageNumbers::kNone;) {
        const bool fits = page(std::exchange(next, PageNumbers::kNone), [&](std::string_view numbers) {
            ByteReader in(numbers);
            next = in.fixed<PageNumber>();
            while (!in.at_end())
                if (!use(in.fixed<PageNumber>())) return false;
            return in.ok();
        });
        if (!fits) return false;
    }
    return true;
}

bool PageWalk::tree(const CountedTree::Top& top, const LeafCheck& check) {
    if (top.child.page == PageNumbers::kNone) return top.child.count == 0;
    return page(top.child.page, [&](std::string_view bytes) {
        if (top.height == 0) return check(bytes, top.child.count);
        uint64_t count = 0;
        for (ByteReader in(bytes); !in.at_end();) {
            const CountedTree::Child child{in.fixed<PageNumber>(), in.fixed<uint64_t>()};
            in.bytes(sizeof child.low);
            if (!in.ok() || child.page == PageNumbers::kNone ||
                !tree({child, static_cast<uint8_t>(top.height - 1)}, check))
                return false;
            count += child.count;
        }
        return !bytes.empty() && count == top.child.count;
    });
}

bool PageWalk::list(std::string_view root, const ElementCheck& check) {
    constexpr size_t kFreePageAt = 13;
    const auto check_leaf = [&](std::string_view leaf, uint64_t count) {
        return is_list_leaf(leaf, count, check);
    };
    const auto check_end = [&](const CountedTree::Child& end) {
        return end.count == 0 || tree({end}, check_leaf);
    };
    ByteReader in(root.substr(kFreePageAt));
    const auto first_free = in.fixed<PageNumber>();
    const CountedTree::Child head{in.fixed<PageNumber>(), in.fixed<uint32_t>()};
    const CountedTree::Child tail{in.fixed<PageNumber>(), in.fixed<uint32_t>()};
    return check_end(head) && tree(load_tree_top(in.bytes(in.left())), check_leaf) && check_end(tail) &&
           free_pages(first_free);
}

}  // namespace torc
