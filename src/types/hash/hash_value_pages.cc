// HashValue, when its fields are in pages.
#include <algorithm>

#include "types/common/element_journal.h"
#include "types/hash/hash_value.h"

namespace torc {
namespace {

/// By each change: more than it can add, and little enough that no command pays for many others.
constexpr HashValue::DropLimit kDroppedByChange{.fields = 4, .bytes = SIZE_MAX};

}  // namespace

void HashValue::prefetch(std::string_view record_bytes, PageSet& pages, std::string_view name) {
    if (!has_expiring_fields(record_bytes)) return Pages(pages, record_bytes).prefetch(name);
    HashValue(record_bytes, 0, &pages).paged_->prefetch(name);
}

void HashValue::open_pages(PageSet* pages, std::string_view record) {
    TORC_CHECK(pages != nullptr);
    journal_ = pages->journal;
    if (!has_expiring_fields(record)) {
        paged_ = std::make_unique<Pages>(*pages, record);
        return;
    }
    expiries_ = std::make_unique<FieldExpiries>(*pages, record);
    paged_ = std::make_unique<Pages>(expiries_->field_pages(), FieldExpiries::fields_record(record));
}

void HashValue::move_to_pages(PageSet& pages) {
    paged_ = std::make_unique<Pages>(pages);
    walk_record([&](const HashField& field) { put_in_pages(field); });
}

std::string_view HashValue::record_of_pages() {
    if (expiries_ == nullptr) return paged_->record(kOutgrown);
    return expiries_->record({paged_->record(kOutgrown | kExpiring), paged_->state().pages, paged_->size()});
}

std::optional<HashField> HashValue::with_expiry(HashField field) const {
    field.expire_at_ms = expiries_->of(field.name);
    if (has_come(field.expire_at_ms)) return std::nullopt;
    return field;
}

/// Of a field that is about to be put.
void HashValue::tell_journal(const HashField& field) const {
    std::optional<Element> before;
    if (const auto old = paged_->find(field.name).find(field.name)) {
        const int64_t at_ms = expiries_ == nullptr ? kNoExpiry : expiries_->of(field.name);
        before = Element{field.name, old->value, static_cast<uint64_t>(at_ms)};
    }
    journal_->put({field.name, field.value, static_cast<uint64_t>(field.expire_at_ms)}, before);
}

bool HashValue::put_in_pages(const HashField& field) {
    if (has_come(field.expire_at_ms)) return !erase_in_pages(field.name);
    if (journal_ != nullptr) tell_journal(field);
    const bool is_new =
        paged_->change(field.name, [&](FieldPage& page) { return page.put(field.name, field.value); });
    if (expiries_ == nullptr && field.expire_at_ms == kNoExpiry) return is_new;
    return has_come(set_expiry_in_pages(field.name, field.expire_at_ms)) || is_new;
}

/// Returns what it was.
int64_t HashValue::set_expiry_in_pages(std::string_view name, int64_t at_ms) {
    if (expiries_ == nullptr) {
        if (at_ms == kNoExpiry) return kNoExpiry;
        expiries_ = std::make_unique<FieldExpiries>(paged_->pages(), paged_->state().pages);
        paged_ = std::make_unique<Pages>(expiries_->field_pages(), paged_->state());
    }
    const int64_t before_ms = expiries_->set(name, at_ms);
    drop_in_pages(kDroppedByChange);
    return before_ms;
}

/// Changes no page when it says false: then the command doesn't store the record either.
bool HashValue::erase_in_pages(std::string_view name) {
    if (expiries_ != nullptr && has_come(expiries_->of(name))) return false;
    if (!paged_->change(name, [&](FieldPage& page) { return page.erase(name); })) return false;
    if (journal_ != nullptr) journal_->erase(name);
    set_expiry_in_pages(name, kNoExpiry);
    return true;
}

bool HashValue::drop_in_pages(DropLimit limit) {
    size_t left = expiries_->expired_by(now_ms_);
    for (size_t fields = 0, bytes = 0; left != 0 && fields < limit.fields && bytes < limit.bytes;
         ++fields, --left) {
        const std::string& name = dropped_.emplace_back(expiries_->first_name());
        bytes += paged_->change(name, [&](FieldPage& page) {
            const size_t before = page.bytes().size();
            page.erase(name);
            return before - page.bytes().size();
        });
        expiries_->set(name, kNoExpiry);
        if (journal_ != nullptr) journal_->erase(name);
    }
    return left != 0;
}

std::vector<HashField> HashValue::choose_in_pages(std::span<const uint64_t> places) const {
    std::vector<HashField> chosen;
    const auto shown = [&](const FieldPage& page, uint64_t index) {
        const HashField field = page.at(index);
        return expiries_ == nullptr ? std::optional(field) : with_expiry(field);
    };
    const auto take = [&](const FieldPage& page, uint64_t index) { chosen.push_back(*shown(page, index)); };
    const size_t live = size();
    constexpr size_t kFewOfMany = 8;  // up to that share, drawing until one is alive costs less than a walk
    if (live == paged_->size()) {
        paged_->choose(places, take);
    } else if (places.size() * kFewOfMany <= live) {
        paged_->choose_among(places, shown, take);
    } else {
        std::vector<HashField> all;
        walk([&](const HashField& field) { all.push_back(field); });
        for (const uint64_t place : places) chosen.push_back(all[place]);
    }
    return chosen;
}

}  // namespace torc
