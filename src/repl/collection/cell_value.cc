#include "repl/collection/cell_value.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <tuple>
#include <utility>

#include "base/mutant.h"
#include "repl/collection/collection.h"
#include "repl/versions/provisional_expiry.h"
#include "resp/extended_float.h"
#include "resp/number.h"
#include "types/hyperloglog.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

/// The marked expiry of a blind SET, if no value or collection was written after it.
const ExpirySibling* blind_overwrite(const Cell& cell) {
    for (const ExpirySibling& mark : cell.expiries) {
        const auto is_later_value = [&](const Sibling& value) {
            return !value.nil && ranks_before(value.dot, mark.dot);
        };
        const auto is_later_collection = [&](std::string_view collection) {
            const auto head = read_collection(collection);
            return head && ranks_before(head->latest(), mark.dot);
        };
        if (OverwriteMark::has(mark.at_ms) && std::ranges::none_of(cell.siblings, is_later_value) &&
            std::ranges::none_of(cell.collections, is_later_collection) && !mutant("blind-set-concurrent"))
            return &mark;
    }
    return nullptr;
}

bool is_overwritten(const Cell& cell, const Total& total, const Sibling* value) {
    const ExpirySibling* const mark = value == nullptr ? nullptr : blind_overwrite(cell);
    return mark != nullptr && mark->dot == value->dot && total.dot.stamp < mark->dot.stamp;
}

/// The latest state of the total that `value` or a delete beside it has seen; null when none has. A delete
/// counts whatever value wins: it removed these increments, and a racing SET must not bring them back.
const Total* seen_of(const Cell& cell, const Total& total, const Sibling* value) {
    if (is_overwritten(cell, total, value)) return &total;
    const Total* latest = nullptr;
    for (const Sibling& sibling : cell.siblings) {
        if (!sibling.nil && &sibling != value) continue;
        const Total* seen = find_total(sibling.saw, total.dot);
        if (seen != nullptr && (latest == nullptr || latest->dot.stamp < seen->dot.stamp)) latest = seen;
    }
    return latest;
}

/// Has the total gone on since, or never been seen?
bool is_unseen(const Cell& cell, const Total& total, const Sibling* value) {
    const Total* const seen = seen_of(cell, total, value);
    return seen == nullptr || seen->dot.stamp < total.dot.stamp;
}

/// The increments unseen; nothing when there is none, or too many digits to add them exactly.
struct Unseen {
    bool any = false;
    std::optional<Decimal> exact = Decimal{};
    long double rounded = 0;
};

Unseen sum_unseen(const Cell& cell, const Sibling* value) {
    Unseen sum;
    for (const Total& total : cell.totals) {
        const Total* seen = seen_of(cell, total, value);
        if (seen != nullptr && seen->dot.stamp >= total.dot.stamp) continue;
        sum.any = true;
        Decimal amount = total.amount;
        const bool fits = seen == nullptr || subtract_decimal(amount, seen->amount);
        const long double rounded =
            fits ? approximate(amount) : to_extended(approximate(total.amount) - approximate(seen->amount));
        sum.rounded = to_extended(sum.rounded + rounded);
        if (!fits || (sum.exact && !add_decimal(*sum.exact, amount))) sum.exact.reset();
    }
    return sum;
}

/// The latest expiry of each kind in a cell.
struct LatestExpiries {
    bool has_definite = false;
    int64_t definite = kNoExpiry;
    int64_t provisional = kNoExpiry;  // kNoExpiry: there is none

    explicit LatestExpiries(const Cell& cell) {
        const ExpirySibling* const mark = blind_overwrite(cell);
        for (const ExpirySibling& expiry : cell.expiries)
            if (mark == nullptr || ranks_before(expiry.dot, mark->dot)) count(expiry.at_ms);
        if (mark != nullptr && !has_definite) count(mark->at_ms);
    }
    void count(int64_t stored_ms) {
        if (EndMark::has(stored_ms)) return;
        const int64_t at_ms = shown_expiry(stored_ms);
        if (AdditionMark::has(stored_ms))
            provisional = std::max(provisional, stored_ms);
        else if (!std::exchange(has_definite, true) || at_ms == kNoExpiry)
            definite = at_ms;
        else if (definite != kNoExpiry)
            definite = std::max(definite, at_ms);
    }
    /// True if the key had expired before the latest addition, which then counts as a new key.
    bool added_after_expiry() const {
        return definite != kNoExpiry && provisional != kNoExpiry &&
               definite <= AdditionMark::decode(provisional);
    }
};

bool shows_before(const Cell& cell, const Dot& a, const Dot& b) {
    const bool is_b_last = ranks_last(cell, b);
    return ranks_last(cell, a) == is_b_last ? ranks_before(a, b) : is_b_last;
}

std::vector<const Sibling*> values_by_stamp(const Cell& cell) {
    std::vector<const Sibling*> values;
    for (const Sibling& sibling : cell.siblings) {
        if (!sibling.nil) values.push_back(&sibling);
    }
    std::ranges::sort(values,
                      [](const Sibling* a, const Sibling* b) { return ranks_before(a->dot, b->dot); });
    return values;
}

}  // namespace

bool ranks_before(const Dot& a, const Dot& b) {
    return std::tie(a.stamp, a.actor, a.birth) > std::tie(b.stamp, b.actor, b.birth);
}

const Dot& last_entry(const Cell& cell) {
    return *std::ranges::min_element(cell.context, ranks_before);
}

bool has_added_blindly(const Cell& cell, const Dot& dot) {
    return std::ranges::any_of(cell.expiries, [&dot](const ExpirySibling& expiry) {
        return AdditionMark::has(expiry.at_ms) && same_entry(expiry.dot, dot);
    });
}

bool ranks_last(const Cell& cell, const Dot& dot) {
    return has_added_blindly(cell, dot) && !has_added_after_expiry(cell);
}

bool may_have_expired_additions(const Cell& cell) {
    return std::ranges::any_of(cell.expiries, EndMark::has, &ExpirySibling::at_ms) &&
           std::ranges::any_of(cell.expiries, AdditionMark::has, &ExpirySibling::at_ms);
}

bool is_expired_addition(const Cell& cell, const Dot& dot) {
    const auto end = std::ranges::find_if(cell.expiries, [&dot](const ExpirySibling& mark) {
        return EndMark::has(mark.at_ms) && stamp_ms(dot.stamp) < EndMark::decode(mark.at_ms);
    });
    if (end == cell.expiries.end() || !has_added_blindly(cell, dot)) return false;
    // The writer may have replaced that expiry, by a blind SET or where all writes count as blind.
    return std::ranges::none_of(cell.expiries, [&](const ExpirySibling& own) {
        const bool is_later = own.at_ms == kNoExpiry || own.at_ms > EndMark::decode(end->at_ms);
        return same_entry(own.dot, dot) && is_later && !AdditionMark::has(own.at_ms) &&
               !EndMark::has(own.at_ms);
    });
}

bool has_added_after_expiry(const Cell& cell) {
    return cell.expiries.size() > 1 && LatestExpiries(cell).added_after_expiry();
}

bool has_late_additions(const Cell& cell) {
    if (!has_added_after_expiry(cell) || mutant("expired-contents-return")) return false;
    const LatestExpiries latest(cell);
    const auto is_end = [&](const ExpirySibling& mark) {
        return EndMark::has(mark.at_ms) && EndMark::decode(mark.at_ms) >= latest.definite;
    };
    const auto may_be_expired = [&](const Dot& writer) {
        return !has_added_blindly(cell, writer) || stamp_ms(writer.birth) < latest.definite;
    };
    const auto is_expired_value = [&](const Sibling& value) {
        return !value.nil && may_be_expired(value.dot);
    };
    const auto has_expired_elements = [&](std::string_view collection) {
        const auto head = read_collection(collection);
        return head && std::ranges::any_of(head->writers, may_be_expired);
    };
    return std::ranges::none_of(cell.expiries, is_end) &&
           (std::ranges::any_of(cell.siblings, is_expired_value) || has_unseen(cell, nullptr) ||
            std::ranges::any_of(cell.collections, has_expired_elements));
}

const Sibling* winning_value(const Cell& cell) {
    const Sibling* winner = nullptr;
    for (const Sibling& sibling : cell.siblings) {
        if (!sibling.nil && (winner == nullptr || shows_before(cell, sibling.dot, winner->dot)))
            winner = &sibling;
    }
    return winner != nullptr && ranks_last(cell, winner->dot) && has_unseen(cell, winner) ? nullptr : winner;
}

std::vector<const Sibling*> ranked_values(const Cell& cell) {
    std::vector<const Sibling*> values = values_by_stamp(cell);
    std::ranges::stable_partition(values,
                                  [&](const Sibling* value) { return !ranks_last(cell, value->dot); });
    return values;
}

bool has_unseen(const Cell& cell, const Sibling* value) {
    return std::ranges::any_of(cell.totals, [&](const Total& total) { return is_unseen(cell, total, value); });
}

Stamp totals_hidden_before(const Cell& cell) {
    const ExpirySibling* const mark = cell.totals.empty() ? nullptr : blind_overwrite(cell);
    const auto is_older = [&](const Total& total) { return total.dot.stamp < mark->dot.stamp; };
    return mark != nullptr && std::ranges::any_of(cell.totals, is_older) ? mark->dot.stamp : 0;
}

const CollectionHead* shown_collection(const Cell& cell, std::span<const CollectionHead> heads) {
    const CollectionHead* shown = nullptr;
    const Dot* first = nullptr;
    const auto takes_lead = [&](const Dot& dot) {
        if (first == nullptr || shows_before(cell, dot, *first)) first = &dot;
        return first == &dot;
    };
    const Sibling* const value = winning_value(cell);
    if (value != nullptr) first = &value->dot;
    for (const Total& total : cell.totals)
        if (is_unseen(cell, total, value)) takes_lead(total.dot);
    for (const CollectionHead& head : heads)
        if (takes_lead(head.latest())) shown = &head;
    return shown;
}

void append_shown(std::string& to, const Cell& cell, const Sibling* value) {
    const Unseen unseen = sum_unseen(cell, value);
    if (value != nullptr && (!unseen.any || value->type != ValueType::string)) {
        to.append(value->bytes);
        return;
    }
    std::optional<Decimal> base = value == nullptr ? Decimal{} : parse_decimal(value->bytes);
    std::optional<long double> rounded_base;
    if (!base) {
        rounded_base = parse_extended(value->bytes);
        if (!rounded_base || std::isinf(*rounded_base)) {
            to.append(value->bytes);
            return;
        }
        base = decimal_of(*rounded_base);
    }
    if (base && unseen.exact) {
        Decimal sum = *base;
        if (add_decimal(sum, *unseen.exact)) return append_decimal(to, sum);
    }
    to += format_long_double(to_extended((rounded_base ? *rounded_base : approximate(*base)) + unseen.rounded));
}

bool are_racing_hyperloglogs(const Cell& cell) {
    const auto is_hyperloglog = [](const Sibling& sibling) {
        return sibling.type == ValueType::string && hll::is_hyperloglog(sibling.bytes);
    };
    return cell.siblings.size() > 1 && std::ranges::all_of(cell.siblings, is_hyperloglog) &&
           winning_value(cell) != nullptr;
}

std::string united_hyperloglogs(const Cell& cell) {
    hll::Registers registers{};
    for (const Sibling& sibling : cell.siblings)
        if (!hll::merge(registers, sibling.bytes)) return std::string(winning_value(cell)->bytes);
    // Dense: all replicas show the same bytes, whatever their hll-sparse-max-bytes.
    return hll::pack(registers, true, 0);
}

std::string_view concatenated_values(const Cell& cell, ValueType type) {
    std::string_view all;
    for (const Sibling& sibling : cell.siblings)
        if (sibling.type == type)
            all = {all.empty() ? sibling.bytes.data() : all.data(), all.size() + sibling.bytes.size()};
    return all;
}

size_t drop_lowest_values(Cell& cell, size_t max) {
    max = max > 1 && are_racing_hyperloglogs(cell) ? SIZE_MAX : std::max<size_t>(max, 1);
    // A record and a message hold 4 GB. This is 100 of the largest values that bus version 9 takes.
    constexpr size_t kMaxBytes = size_t{3200} << 20;
    size_t bytes = 0;
    for (const Sibling& sibling : cell.siblings) bytes += sibling.bytes.size();
    if (cell.siblings.size() <= max && bytes <= kMaxBytes) return 0;
    std::vector<const Sibling*> values, unions;
    // Replicas with different expiries must drop the same values, so ranks_last() can't count here.
    for (const Sibling* value : values_by_stamp(cell))
        (type_row(value->type).unites || !value->log.empty() ? unions : values).push_back(value);
    std::vector<Dot> dropped;
    const auto drop_last = [&](std::vector<const Sibling*>& ranked) {
        bytes -= ranked.back()->bytes.size();
        dropped.push_back(ranked.back()->dot);
        ranked.pop_back();
    };
    while (values.size() > max || (values.size() > 1 && bytes > kMaxBytes)) drop_last(values);
    while (unions.size() > 1 && bytes > kMaxBytes) drop_last(unions);
    std::ranges::sort(dropped);
    erase_from(cell.siblings,
               [&](const Sibling& sibling) { return std::ranges::binary_search(dropped, sibling.dot); });
    erase_from(cell.expiries,
               [&](const ExpirySibling& expiry) { return std::ranges::binary_search(dropped, expiry.dot); });
    return dropped.size();
}

int64_t effective_expiry(const Cell& cell) {
    const LatestExpiries latest(cell);
    if (mutant("addition-persists") && latest.provisional != kNoExpiry) return latest.provisional;
    if (latest.added_after_expiry()) return has_late_additions(cell) ? latest.definite : latest.provisional;
    return latest.has_definite ? latest.definite : latest.provisional;
}

}  // namespace torc
