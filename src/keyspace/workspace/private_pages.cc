#include "keyspace/workspace/private_pages.h"

#include <utility>

#include "base/random/thread_rng.h"
#include "engine/format/pages.h"
#include "keyspace/page_overlay.h"

namespace torc {

PrivatePages::PrivatePages(FetchedData& fetched, std::string name, const FetchedData::Key& key)
    : fetched_(&fetched), name_(std::move(name)), base_(&key) {
    const PageOwner owner = page_owner(ValueType::cell, key.cell).value_or(PageOwner{});
    collection_ = owner.collection;
    base_bound_ = owner.bound / 2;  // the elements have every second page of a cell
}

bool PrivatePages::is_missing(PageNumber page) const {
    return page < base_bound_ && !own_.contains(page) && !base_->pages.contains(page);
}

bool PrivatePages::is_at_hand(PageNumber page) {
    if (const auto own = own_.find(page); own != own_.end()) return own->second.has_value();
    return page < base_bound_ && !is_missing(page) && base_->pages.at(page).has_value();
}

std::string_view PrivatePages::read(PageNumber page) {
    if (is_torn_) throw PageIsCold{};
    if (is_missing(page)) {
        // A command that finds its pages one by one gets more neighbours in each round.
        const uint32_t reach = base_->rounds * base_->rounds / 8;
        for (PageNumber near = page - std::min(page, reach); near <= page + reach; ++near) fetch_too(near);
        throw PageIsCold{};
    }
    const auto own = own_.find(page);
    if (own == own_.end() && page >= base_bound_) throw PageIsDamaged{};
    const std::optional<std::string>& bytes = own != own_.end() ? own->second : base_->pages.at(page);
    if (!bytes) throw PageIsDamaged{};
    return *bytes;
}

std::string& PrivatePages::edit(PageNumber page) {
    const std::string_view bytes = read(page);
    is_changing_ = true;
    std::optional<std::string>& own = own_[page];
    return own ? *own : own.emplace(bytes);
}

std::string& PrivatePages::make(PageNumber page) {
    is_changing_ = true;
    return own_[page].emplace();
}

void PrivatePages::erase(PageNumber page) {
    is_changing_ = true;
    own_[page].reset();
}

void PrivatePages::throw_damaged() {
    throw PageIsDamaged{};
}

uint64_t PrivatePages::random_seed() {
    return thread_rng().next() | 1;
}

void PrivatePages::fetch_too(PageNumber page) {
    if (is_missing(page)) fetched_->want_page(name_, page);
}

void PrivatePages::fetch_all() {
    for (PageNumber page = 0; page < base_bound_; ++page) fetch_too(page);
}

PrivatePages PrivatePages::copy_as(uint64_t collection) const {
    PrivatePages copy = *this;
    copy.collection_ = collection;
    return copy;
}

void PrivatePages::end_command(bool was_interrupted) {
    is_torn_ |= std::exchange(is_changing_, false) && was_interrupted;
}

}  // namespace torc
