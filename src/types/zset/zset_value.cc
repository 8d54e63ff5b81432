#include "types/zset/zset_value.h"

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "types/common/element_hash.h"
#include "types/common/element_journal.h"
#include "types/zset/paged_zset.h"

namespace torc {

ZsetValue::ZsetValue() = default;
ZsetValue::ZsetValue(ZsetValue&&) noexcept = default;
ZsetValue& ZsetValue::operator=(ZsetValue&&) noexcept = default;
ZsetValue::~ZsetValue() = default;

ZsetValue::ZsetValue(std::string_view record_bytes, PageSet* pages) : packed_(record_bytes) {
    if (!names_pages(record_bytes)) {
        count_ = packed_.columns().size();
        return;
    }
    TORC_CHECK(pages != nullptr);
    paged_ = std::make_unique<PagedZset>(*pages, record_bytes);
    journal_ = pages->journal;
    count_ = paged_->size();
}

std::string_view ZsetValue::paged_bytes() const {
    return paged_->record(ZsetColumns::kOutgrown);
}

PageSet* ZsetValue::pages() const {
    return paged_ == nullptr ? nullptr : &paged_->pages();
}

ZsetValue::Part ZsetValue::part_at(size_t rank, size_t ahead) const {
    const PagedZset::Run run = paged_->run_at(rank, ahead);
    return {run.elements, run.first};
}

std::optional<uint64_t> ZsetValue::random_seed() const {
    if (paged_ == nullptr) return std::nullopt;
    return paged_->random_seed();
}

void ZsetValue::move_to_pages(PageSet& pages) {
    std::vector<ZsetElement> elements;
    elements.reserve(count_);
    walk(0, count_, false,
         [&](std::string_view member, double score) { elements.push_back({member, score}); });
    auto paged = std::make_unique<PagedZset>(pages);
    paged->fill(elements);
    paged_ = std::move(paged);
}

// ---- looking

std::optional<size_t> ZsetValue::rank(std::string_view member) const {
    if (paged_ != nullptr) return paged_->rank(member);
    return packed_.columns().rank(member, ZsetColumns::fingerprint(member));
}

std::optional<double> ZsetValue::score(std::string_view member) const {
    if (paged_ != nullptr) return paged_->score(member);
    const auto found = rank(member);
    if (!found) return std::nullopt;
    return packed_.columns().score_at(*found);
}

size_t ZsetValue::below(double score) const {
    return paged_ != nullptr ? paged_->below(score) : packed_.columns().below(score);
}
size_t ZsetValue::up_to(double score) const {
    return paged_ != nullptr ? paged_->up_to(score) : packed_.columns().up_to(score);
}
size_t ZsetValue::below(std::string_view member) const {
    return paged_ != nullptr ? paged_->below(member) : packed_.columns().below(member);
}
size_t ZsetValue::up_to(std::string_view member) const {
    return paged_ != nullptr ? paged_->up_to(member) : packed_.columns().up_to(member);
}

uint64_t ZsetValue::find_next(uint64_t cursor, size_t wanted, std::vector<ZsetElement>& found) const {
    const ScanStep step(cursor, wanted, count_);
    if (paged_ != nullptr) {
        paged_->find(step, found);
        return step.next;
    }
    walk(0, count_, false, [&](std::string_view member, double score) {
        if (step.has(member)) found.push_back({member, score});
    });
    return step.next;
}

// ---- changing

void ZsetValue::note_change() {
    count_ = paged_ != nullptr ? paged_->size() : packed_.columns().size();
    changed_ = true;
}

void ZsetValue::change_in_pages(std::string_view member, const NewScore& new_score) {
    const auto told = [&](const std::optional<double>& present) {
        const auto element = [&](double score) {
            return Element{member, {}, std::bit_cast<uint64_t>(score + 0.0)};
        };
        const auto score = new_score(present);
        if (score && score != present) journal_->put(element(*score), present.transform(element));
        return score;
    };
    if (journal_ == nullptr)
        paged_->change(member, new_score);
    else
        paged_->change(member, std::cref(told));
    note_change();
}

void ZsetValue::change(std::string_view member, const NewScore& new_score) {
    if (paged_ != nullptr) return change_in_pages(member, new_score);
    const ZsetColumns columns = packed_.columns();
    const uint8_t print = ZsetColumns::fingerprint(member);
    const auto there = columns.rank(member, print);
    const auto present = there ? std::optional(columns.score_at(*there)) : std::nullopt;
    const auto score = new_score(present);
    if (!score) return;
    longest_added_ = std::max(longest_added_, member.size());
    if (score == present) return;
    const ZsetElement element{member, *score + 0.0};  // makes -0 a plain 0
    if (there)
        packed_.move(*there, element);
    else
        packed_.insert(columns.place_of(element), element, print);
    note_change();
}

bool ZsetValue::erase(std::string_view member) {
    if (paged_ != nullptr) {
        if (!paged_->erase(member)) return false;
        if (journal_ != nullptr) journal_->erase(member);
    } else {
        const auto there = rank(member);
        if (!there) return false;
        packed_.erase(*there, *there + 1);
    }
    note_change();
    return true;
}

size_t ZsetValue::erase_all(std::span<const std::string_view> members) {
    const size_t before = count_;
    // After the first member that begins no range, the search for more would mostly be in vain.
    for (size_t length = SIZE_MAX; length > 1 && members.size() > 1; members = members.subspan(length)) {
        const auto first = rank(members[0]);
        if (!first) break;
        length = 0;
        walk_while(*first, std::min(*first + members.size(), count_), false,
                   [&](std::string_view member, double) {
                       const bool is_next = member == members[length];
                       length += is_next ? 1 : 0;
                       return is_next;
                   });
        erase_ranks(*first, *first + length);
    }
    for (const std::string_view member : members) erase(member);
    return before - count_;
}

void ZsetValue::pop(bool highest, const Popped& popped) {
    const auto told = [&](const ZsetElement& element) {
        journal_->erase(element.member);
        popped(element);
    };
    if (paged_ == nullptr) {
        const size_t rank = highest ? count_ - 1 : 0;
        popped(at(rank));
        packed_.erase(rank, rank + 1);
    } else if (journal_ == nullptr) {
        paged_->pop(highest, popped);
    } else {
        paged_->pop(highest, std::cref(told));
    }
    note_change();
}

void ZsetValue::erase_ranks(size_t first, size_t end) {
    if (first >= end) return;
    if (journal_ != nullptr)
        walk(first, end, false, [&](std::string_view member, double) { journal_->erase(member); });
    if (paged_ != nullptr)
        paged_->erase_ranks(first, end);
    else
        packed_.erase(first, end);
    note_change();
}

void ZsetValue::erase_ranks(const std::vector<size_t>& ranks) {
    constexpr size_t kFew = 4;
    if (ranks.size() <= kFew || paged_ != nullptr) {
        for (size_t i = ranks.size(); i-- > 0;) erase_ranks(ranks[i], ranks[i] + 1);
        return;
    }
    std::vector<ZsetElement> rest;
    rest.reserve(count_ - ranks.size());
    size_t next = 0;
    for (size_t rank = 0; rank < count_; ++rank) {
        if (next < ranks.size() && ranks[next] == rank)
            ++next;
        else
            rest.push_back(at(rank));
    }
    packed_.assign(rest);
    note_change();
}

void ZsetValue::assign(std::vector<ZsetElement> elements) {
    TORC_CHECK(paged_ == nullptr);
    for (ZsetElement& element : elements) {
        element.score += 0.0;
        longest_added_ = std::max(longest_added_, element.member.size());
    }
    if (!std::is_sorted(elements.begin(), elements.end())) std::sort(elements.begin(), elements.end());
    packed_.assign(elements);
    note_change();
}

void ZsetValue::note_compact_limits(uint64_t entries, uint64_t member_bytes) {
    if (paged_ == nullptr && changed_ && (count_ > entries || longest_added_ > member_bytes))
        packed_.mark_outgrown();
}

bool ZsetValue::outgrown() const {
    return paged_ != nullptr || packed_.columns().outgrown();
}

}  // namespace torc
