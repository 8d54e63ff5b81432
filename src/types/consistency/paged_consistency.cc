#include "types/consistency/paged_consistency.h"

#include <bit>
#include <optional>

#include "base/bytes/byte_reader.h"
#include "types/common/page_share.h"
#include "types/common/read_only_pages.h"
#include "types/consistency/page_walk.h"
#include "types/consistency/stream_consistency.h"
#include "types/hash/field_expiries.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/record_check.h"
#include "types/table/type_table.h"
#include "types/zset/zset_columns.h"

namespace torc {
namespace {
namespace paged_consistency_cc {

constexpr size_t kBehindBoundAt = 13;

/// `size_of` returns the number of a page's elements, or nothing if the page is of another kind.
template <class SizeOf>
std::optional<uint64_t> elements_in(PageWalk& walk, PageNumber buckets, const SizeOf& size_of) {
    uint64_t found = 0;
    const auto count = [&](std::string_view page) {
        const std::optional<size_t> size = size_of(page);
        found += size.value_or(0);
        return size.has_value();
    };
    for (PageNumber page = 0; page < buckets; ++page)
        if (!walk.page(page, count)) return std::nullopt;
    return found;
}

template <class SizeOf>
bool buckets_fit(PageWalk& walk, PageNumber buckets, uint64_t elements, const SizeOf& size_of) {
    const std::optional<uint64_t> found = elements_in(walk, buckets, size_of);
    return found && (*found == elements || !walk.is_complete());
}

/// `root` is that of a HashedPages.
template <class SizeOf>
bool hashed_pages_fit(std::string_view root, PageSet& pages, const SizeOf& size_of) {
    PageWalk walk(pages, bound_of(root));
    return buckets_fit(walk, bound_of(root), load_le<uint64_t>(root.data() + kBehindBoundAt), size_of);
}

std::optional<size_t> fields_in(std::string_view page) {
    if (page.empty() || page.substr(1) == FieldPage({}).bytes().substr(1)) return 0;
    const bool is_sound = is_sound_record(ValueType::hash, page);
    return is_sound && !has_expiring_fields(page) ? std::optional(FieldPage(page).size()) : std::nullopt;
}

/// Returns nothing unless all columns lie within the page.
std::optional<ZsetColumns> columns_in(std::string_view page) {
    if (page.empty()) return ZsetColumns(page);
    if (page.size() < ZsetColumns::kHeadBytes) return std::nullopt;
    const ZsetColumns columns(page);
    if (columns.score_bytes() > sizeof(double) || columns.members_at() > page.size()) return std::nullopt;
    for (size_t i = 0; i < columns.size(); ++i)
        if (columns.end_of(i) < columns.start_of(i)) return std::nullopt;
    if (columns.members_at() + columns.start_of(columns.size()) != page.size()) return std::nullopt;
    return columns;
}

void add_element(ItemSum& sum, const ZsetElement& element) {
    sum.add(element.member, std::bit_cast<uint64_t>(element.score + 0.0));  // -0 counts as 0
}

struct ZsetRoot {
    explicit ZsetRoot(std::string_view root) {
        ByteReader in(root.substr(kBehindBoundAt));
        buckets = in.fixed<PageNumber>();
        in.bytes(sizeof(uint64_t));
        ordered_bound = in.fixed<PageNumber>();
        first_free = in.fixed<PageNumber>();
        top = load_tree_top(in.bytes(in.left()));
    }

    PageNumber buckets, ordered_bound, first_free;
    CountedTree::Top top;
};

/// `is_wanted` is asked about each member.
bool zset_pages_fit(std::string_view root, PageSet& pages, const PageWalk::ElementCheck& is_wanted) {
    const ZsetRoot zset(root);
    PageShare hashed_pages(pages, 0), ordered_pages(pages, 1);
    PageWalk hashed(hashed_pages, zset.buckets), ordered(ordered_pages, zset.ordered_bound);
    ItemSum by_hash, in_order;
    const auto sum_bucket = [&](std::string_view page) -> std::optional<size_t> {
        const auto columns = columns_in(page);
        if (!columns) return std::nullopt;
        for (size_t i = 0; i < columns->size(); ++i) add_element(by_hash, columns->at(i));
        return columns->size();
    };
    std::optional<std::pair<double, std::string>> previous;
    const auto sum_leaf = [&](std::string_view page, uint64_t count) {
        const auto columns = columns_in(page);
        if (!columns || columns->size() != count) return false;
        for (size_t i = 0; i < count; ++i) {
            const ZsetElement element = columns->at(i);
            if (previous && !(ZsetElement{previous->second, previous->first} < element)) return false;
            if (!is_wanted(element.member)) return false;
            previous.emplace(element.score, element.member);
            add_element(in_order, element);
        }
        return true;
    };
    return buckets_fit(hashed, zset.buckets, zset.top.child.count, sum_bucket) &&
           ordered.tree(zset.top, sum_leaf) && ordered.free_pages(zset.first_free) &&
           (by_hash == in_order || !hashed.is_complete() || !ordered.is_complete());
}

bool hash_pages_fit(std::string_view root, PageSet& pages) {
    if (!has_expiring_fields(root)) return hashed_pages_fit(root, pages, fields_in);
    FieldExpiries expiries(pages, root);
    const std::string_view fields_root = FieldExpiries::fields_record(root);
    const HashedPages<FieldPage> fields(expiries.field_pages(), fields_root);
    const auto is_field = [&fields](std::string_view name) {
        try {
            return fields.find(name).find(name).has_value();
        } catch (const ReadOnlyPages::Missing&) {
            return true;
        }
    };
    return hashed_pages_fit(fields_root, expiries.field_pages(), fields_in) &&
           zset_pages_fit(FieldExpiries::times_record(root), expiries.time_pages(), is_field);
}

void erase_pages_from(PageNumber first, PageSet& pages) {
    constexpr PageNumber kAbsentInARow = 64;
    for (PageNumber page = first, end = first + kAbsentInARow; page < end; ++page) {
        if (!copy_of_page(pages, page)) continue;
        pages.erase(page);
        end = page + 1 + kAbsentInARow;
    }
}

}  // namespace paged_consistency_cc
}  // namespace

bool pages_fit_root(ValueType type, std::string_view root, PageSet& pages) {
    using namespace paged_consistency_cc;
    const auto any = [](std::string_view /*element*/) { return true; };
    switch (type) {
        case ValueType::list:
            return PageWalk(pages, bound_of(root)).list(root, any);
        case ValueType::set:
            return hashed_pages_fit(root, pages, [](std::string_view page) { return SetValue(page).size(); });
        case ValueType::zset:
            return zset_pages_fit(root, pages, any);
        case ValueType::hash:
            return hash_pages_fit(root, pages);
        case ValueType::stream:
            return stream_pages_fit(root, pages);
        default:
            return type_row(type).pages_fit == nullptr || type_row(type).pages_fit(root, pages);
    }
}

bool zset_lacks_hashed_members(std::string_view root, PageSet& pages) {
    using namespace paged_consistency_cc;
    const ZsetRoot zset(root);
    PageShare hashed_pages(pages, 0), ordered_pages(pages, 1);
    PageWalk hashed(hashed_pages, zset.buckets), ordered(ordered_pages, zset.ordered_bound);
    const auto size_of = [](std::string_view page) {
        return columns_in(page).transform([](const ZsetColumns& columns) { return columns.size(); });
    };
    const auto is_leaf = [&](std::string_view page, uint64_t count) { return size_of(page) == count; };
    const std::optional<uint64_t> found = elements_in(hashed, zset.buckets, size_of);
    return found && *found < zset.top.child.count && hashed.is_complete() &&
           ordered.tree(zset.top, is_leaf) && ordered.free_pages(zset.first_free) && ordered.is_complete();
}

void erase_stray_pages(ValueType type, std::string_view root, PageSet& pages) {
    using namespace paged_consistency_cc;
    if (type == ValueType::zset) {
        const ZsetRoot zset(root);
        PageShare hashed(pages, 0), ordered(pages, 1);
        erase_pages_from(zset.buckets, hashed);
        erase_pages_from(zset.ordered_bound, ordered);
    } else if (type == ValueType::hash && has_expiring_fields(root)) {
        FieldExpiries expiries(pages, root);
        erase_pages_from(bound_of(FieldExpiries::fields_record(root)), expiries.field_pages());
        erase_stray_pages(ValueType::zset, FieldExpiries::times_record(root), expiries.time_pages());
    } else {
        erase_pages_from(bound_of(root), pages);
    }
}

}  // namespace torc
