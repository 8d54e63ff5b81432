// SORT and SORT_RO. The keys that BY and GET patterns name can't be locked beforehand, so the rows have
// kRunsCommands, and each such key is locked when it comes up.
#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "commands/collection_limit.h"
#include "commands/effects/replica_feed.h"
#include "commands/entry_limit.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"
#include "commands/list/list_argument.h"
#include "commands/script/script_scope.h"
#include "resp/number.h"
#include "types/common/page_stream.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {
namespace sort_cc {

struct SortOptions {
    std::optional<std::string_view> by;
    std::vector<std::string_view> get;
    std::optional<std::string_view> store;
    int64_t offset = 0, count = -1;
    bool descending = false;
    bool alphabetic = false;

    /// A BY pattern without `*`, such as `nosort`, turns sorting off.
    bool keeps_order() const { return by && by->find('*') == std::string_view::npos; }
};

/// Returns nothing after replying with an error.
std::optional<SortOptions> sort_options(Call& call, bool may_store) {
    SortOptions options;
    for (size_t i = 2; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const size_t left = call.args.size() - i - 1;
        if (word_is(word, "asc")) {
            options.descending = false;
        } else if (word_is(word, "desc")) {
            options.descending = true;
        } else if (word_is(word, "alpha")) {
            options.alphabetic = true;
        } else if (word_is(word, "limit") && left >= 2) {
            const auto offset = parse_integer(call.args[i + 1]), count = parse_integer(call.args[i + 2]);
            if (!offset || !count) return call.refuse(errors::kNotInteger);
            options.offset = *offset;
            options.count = *count;
            i += 2;
        } else if (may_store && word_is(word, "store") && left >= 1) {
            options.store = call.args[++i];
        } else if (word_is(word, "by") && left >= 1) {
            options.by = call.args[++i];
        } else if (word_is(word, "get") && left >= 1) {
            options.get.push_back(call.args[++i]);
        } else {
            return call.refuse(errors::kSyntax);
        }
    }
    return options;
}

/// Returns the string or hash field (`key_*->field`) that the pattern names for the element, if it exists.
std::optional<std::string> look_up(Call& call, std::string_view pattern, std::string_view element) {
    if (pattern == "#") return std::string(element);
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos) return std::nullopt;
    const size_t arrow = pattern.find("->", star);
    const bool of_hash = arrow != std::string_view::npos && arrow + 2 < pattern.size();
    std::string key(pattern.substr(0, star));
    key.append(element);
    key.append(pattern.substr(star + 1, of_hash ? arrow - star - 1 : std::string_view::npos));
    call.keys.take(key);
    const auto value = call.keys.find(key);
    if (!value || value->type != (of_hash ? ValueType::hash : ValueType::string)) return std::nullopt;
    if (!of_hash) return std::string(value->bytes);
    HashValue hash(value->bytes, call.expiry_now_ms, named_pages(call.keys, key, value->bytes));
    const auto field = hash.find(pattern.substr(arrow + 2));
    return field ? std::optional<std::string>(field->value) : std::nullopt;
}

/// The elements that LIMIT selects.
struct Range {
    size_t first, count;
};
Range limited(const SortOptions& options, size_t size) {
    const size_t first = std::min(static_cast<size_t>(std::max<int64_t>(options.offset, 0)), size);
    return {first,
            options.count < 0 ? size - first : std::min(static_cast<size_t>(options.count), size - first)};
}

bool can_be_sorted(ValueType type) {
    return type == ValueType::list || type == ValueType::set || type == ValueType::zset;
}

/// Calls visit(element) for the elements in their own order, as LIMIT and DESC choose them.
template <class Visit>
void visit_elements(const Value& value, PageSet* pages, const SortOptions& part, const Visit& visit) {
    if (value.type == ValueType::list) {
        const ListValue list(value.bytes, pages);
        const auto [first, count] = limited(part, list.size());
        if (count == 0) return;
        ListCursor cursor = list.from(part.descending ? list.size() - 1 - first : first, part.descending);
        for (size_t i = 0; i < count; ++i, cursor.next()) visit(cursor.element());
    } else if (value.type == ValueType::set) {
        SetValue set(value.bytes, pages);
        const Range range = limited(part, set.size());
        size_t passed = 0;
        set.walk_while([&](std::string_view member) {
            if (passed == range.first + range.count) return false;
            if (passed++ >= range.first) visit(member);
            return true;
        });
    } else {
        const ZsetValue zset(value.bytes, pages);
        const auto [first, count] = limited(part, zset.size());
        const size_t lowest = part.descending ? zset.size() - first - count : first;
        zset.walk(lowest, lowest + count, part.descending,
                  [&](std::string_view member, double) { visit(member); });
    }
}

std::vector<std::string> in_own_order(const Value& value, PageSet* pages, const SortOptions& part) {
    std::vector<std::string> all;
    PageStream stream(pages);
    visit_elements(value, pages, part, [&](std::string_view element) {
        stream.hold(element.size());
        all.emplace_back(element);
    });
    return all;
}

struct Weighed {
    std::string element;
    double number = 0;
    std::optional<std::string_view> text;  // the value of the BY pattern, if there is one
};

/// Keeps each text once, because a list may repeat an element that names a large value.
using SortTexts = std::unordered_set<std::string>;

/// Returns false if a sort key isn't a number.
bool weigh(Call& call, const SortOptions& options, SortTexts& texts, Weighed& item) {
    std::optional<std::string> named;
    if (options.by) {
        named = look_up(call, *options.by, item.element);
        if (!named) return true;
    }
    if (options.alphabetic) {
        if (named) item.text = *texts.insert(std::move(*named)).first;
        return true;
    }
    const std::string& text = named ? *named : item.element;
    const auto number = text.empty() ? 0.0 : parse_double(text);
    if (!number || std::isnan(*number)) return false;
    item.number = *number;
    return true;
}

bool comes_before(const SortOptions& options, const Weighed& a, const Weighed& b) {
    if (!options.alphabetic) return a.number != b.number ? a.number < b.number : a.element < b.element;
    if (!options.by) return a.element < b.element;
    return a.text != b.text ? a.text < b.text : a.element < b.element;  // a missing text sorts first
}

/// Sorts the elements, and may leave out those beyond LIMIT. Returns nothing if a sort key isn't a number.
std::optional<std::vector<Weighed>> sorted_items(Call& call, const Value& value, PageSet* pages,
                                                 const SortOptions& order, SortTexts& texts) {
    const auto less = [&](const Weighed& a, const Weighed& b) {
        return order.descending ? comes_before(order, b, a) : comes_before(order, a, b);
    };
    // BY reads other values, which can't be done in the middle of a streamed walk.
    PageStream stream(order.by || order.count < 0 ? nullptr : pages);
    const Range range = limited(order, SIZE_MAX / 4);
    const size_t wanted = range.first + range.count;
    std::vector<Weighed> items;
    size_t seen = 0;
    bool are_numbers = true;
    visit_elements(value, pages, SortOptions(), [&](std::string_view element) {
        items.emplace_back().element = element;
        if (!stream.is_on()) return;
        if (seen++ < wanted) stream.hold(2 * (element.size() + sizeof(Weighed)));
        are_numbers &= weigh(call, order, texts, items.back());
        if (items.size() <= 2 * wanted) return;
        std::ranges::nth_element(items, items.begin() + static_cast<ptrdiff_t>(wanted), less);
        items.resize(wanted);
    });
    for (size_t i = 0; !stream.is_on() && are_numbers && i < items.size(); ++i)
        are_numbers = weigh(call, order, texts, items[i]);
    if (!are_numbers) return std::nullopt;
    std::ranges::sort(items, less);
    return items;
}

void reply_or_store(Call& call, const SortOptions& options, const std::vector<std::string_view>& elements) {
    const std::vector<std::string_view> own = {"#"};
    const std::vector<std::string_view>& get = options.get.empty() ? own : options.get;
    if (!options.store) {
        call.reply.array(elements.size() * get.size());
        for (const std::string_view element : elements)
            for (const std::string_view pattern : get) {
                if (call.reply.overflowed()) return;
                const auto value = look_up(call, pattern, element);
                value ? call.reply.bulk(*value) : call.reply.null();
            }
        return;
    }
    FoundList result;
    uint64_t bytes = 0;  // at least; patterns can make far more than the keys hold
    for (const std::string_view element : elements)
        for (const std::string_view pattern : get) {
            const std::string value = look_up(call, pattern, element).value_or("");
            bytes += value.size() + 1;
            if (!entry_fits(call, value.size()) || !collection_fits(call, bytes)) return;
            result.list.push_back(value);
        }
    if (!collection_fits(call, result.list.bytes().size())) return;
    store_list(call, *options.store, result, true);
    call.reply.integer(static_cast<int64_t>(result.list.size()));
}

void sort_key(Call& call, bool may_store) {
    const auto options = sort_options(call, may_store);
    if (!options) return;
    const auto value = call.keys.find(call.args[1]);
    // A set's own order is arbitrary, so a stored result or a script must not depend on it.
    SortOptions order = *options;
    const bool unordered =
        value && value->type == ValueType::set && (options->store || ScriptScope::is_open());
    if (order.keeps_order() && unordered) {
        order.by = std::nullopt;
        order.alphabetic = true;
    }
    if (!value) return reply_or_store(call, *options, {});
    if (!can_be_sorted(value->type)) return call.reply.error(errors::kWrongType);
    PageSet* const pages = named_pages(call.keys, call.args[1], value->bytes);
    if (order.keeps_order()) {
        const std::vector<std::string> elements = in_own_order(*value, pages, order);
        return reply_or_store(call, *options, {elements.begin(), elements.end()});
    }
    SortTexts texts;
    const auto items = sorted_items(call, *value, pages, order, texts);
    if (!items) return call.reply.error("ERR One or more scores can't be converted into double");
    const auto [first, count] = limited(order, items->size());
    std::vector<std::string_view> chosen(count);
    for (size_t i = 0; i < count; ++i) chosen[i] = (*items)[first + i].element;
    reply_or_store(call, *options, chosen);
}

void sort(Call& call) {
    sort_key(call, true);
}
void sort_ro(Call& call) {
    sort_key(call, false);
}

/// Finds the sorted key and the destination of the last STORE.
int keys_of_sort(Args args, KeyPosition* out, int room) {
    if (room < 2) return -1;
    out[0] = {1, kKeyRO | kKeyAccess};
    int found = 1;
    for (size_t i = 2; i < args.size(); ++i) {
        if (word_is(args[i], "limit")) {
            i += 2;
        } else if (word_is(args[i], "get") || word_is(args[i], "by")) {
            ++i;
        } else if (word_is(args[i], "store") && i + 1 < args.size()) {
            out[1] = {static_cast<int>(++i), kKeyOW | kKeyUpdate};
            found = 2;
        }
    }
    return found;
}

int key_of_sort_ro(Args, KeyPosition* out, int) {
    out[0] = {1, kKeyRO | kKeyAccess};
    return 1;
}

constexpr std::string_view kPatternNotes = "Keys that BY and GET patterns name; they depend on the elements";
constexpr std::string_view kStoreNotes = "The destination after STORE, which has no fixed position";
constexpr KeySpec unknown_keys(uint32_t flags, std::string_view notes) {
    return {.flags = flags, .begin = KeySpec::Begin::unknown, .find = KeySpec::Find::unknown, .notes = notes};
}

/// Returns the first BY or GET pattern that makes key names from elements.
std::string_view pattern_of_sort(Args args) {
    for (size_t i = 2; i + 1 < args.size(); ++i)
        if ((word_is(args[i], "by") || word_is(args[i], "get")) && args[i + 1].contains('*'))
            return args[i + 1];
    return {};
}

constexpr KeySpec kSorts[] = {{.flags = kKeyRO | kKeyAccess},
                              unknown_keys(kKeyRO | kKeyAccess, kPatternNotes),
                              unknown_keys(kKeyOW | kKeyUpdate, kStoreNotes)};
constexpr KeySpec kSortsOnly[] = {{.flags = kKeyRO | kKeyAccess},
                                  unknown_keys(kKeyRO | kKeyAccess, kPatternNotes)};
constexpr uint64_t kCollections = kCatSet | kCatSortedSet | kCatList | kCatSlow | kCatDangerous;

constexpr CommandSpec kCommands[] = {
    on_write(with_key_pattern({"sort",
                               -2,
                               kWrite | kDenyOom | kMovableKeys | kRunsCommands,
                               kCatWrite | kCollections,
                               kSorts,
                               sort,
                               {},
                               keys_of_sort},
                              pattern_of_sort),
             overwriting({'l', "sortstore"}), replicate_values),
    with_key_pattern({"sort_ro",
                      -2,
                      kReadonly | kMovableKeys | kRunsCommands,
                      kCatRead | kCollections,
                      kSortsOnly,
                      sort_ro,
                      {},
                      key_of_sort_ro},
                     pattern_of_sort),
};

}  // namespace sort_cc
}  // namespace

std::span<const CommandSpec> sort_commands() {
    return sort_cc::kCommands;
}

}  // namespace torc
