#include "keyspace/workspace/private_pages.h"

#include <utility>

#include "base/random/thread_rng.h"
#include "engine/format/pages.h"
#include "keyspace/page_overlay.h"
#include "repl/cell/cell.h"
#include "repl/paged/paged_cell.h"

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

std::optional<std::string>& PrivatePages::change(PageNumber page) {
    const auto [own, is_new] = own_.try_emplace(page);
    if (!undo_.contains(page))
        undo_.emplace(
            page, is_new ? std::nullopt : std::optional<OwnPages::mapped_type>(std::in_place, own->second));
    return own->second;
}

std::string& PrivatePages::edit(PageNumber page) {
    const std::string_view bytes = read(page);
    std::optional<std::string>& own = change(page);
    return own ? *own : own.emplace(bytes);
}

std::string& PrivatePages::make(PageNumber page) {
    return change(page).emplace();
}

void PrivatePages::erase(PageNumber page) {
    change(page).reset();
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

std::optional<StepKey> PrivatePages::unchanged_source(std::string_view record) const {
    if (base_ == nullptr || !own_.empty()) return std::nullopt;
    std::string fetched(CellView::of_valid(base_->cell).plain_value().value_or(""));
    if (fetched.size() != record.size()) return std::nullopt;
    name_pages(fetched, collection_);
    return fetched == record ? std::optional(StepKey{.name = name_, .expected = base_->version})
                             : std::nullopt;
}

uint64_t PrivatePages::weight() const {
    uint64_t bytes = base_ != nullptr ? cell_weight(base_->cell) : 0;
    for (const auto& [number, page] : own_) bytes += page && number >= base_bound_ ? page->size() : 0;
    return bytes;
}

void PrivatePages::end_command(bool was_interrupted, bool has_stored) {
    auto changed = std::exchange(undo_, {});
    if (!was_interrupted || changed.empty()) return;
    is_torn_ |= has_stored;
    if (has_stored) return;
    for (auto& [page, earlier] : changed) {
        if (earlier)
            own_[page] = std::move(*earlier);
        else
            own_.erase(page);
    }
}

}  // namespace torc
