#include "keyspace/stored_pages.h"

#include <vector>

#include "repl/cell/paged_string.h"
#include "repl/paged/paged_atoms.h"
#include "types/large_string.h"

namespace torc {

PageCopy StoredPages::copy(PageNumber page) const {
    if (earlier_ != nullptr)
        if (const auto kept = earlier_->find(page); kept != earlier_->end()) return kept->second;
    const PageName name(collection_, page);
    const KeyRef key = name.ref(slot_, store_.hash_seed());
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_.lookup_except(pages_of(db_), key, of_others);
        if (found.state == Lookup::State::absent) return {};
        if (found.record != nullptr) return {PageCopy::State::found, std::string(found.record->value())};
        // A record without a readable name may be this page.
        const auto stored = store_.read(pages_of(db_), key, found.address);
        if (!stored && stored.error().kind != ErrorKind::corrupt) return {PageCopy::State::damaged, {}, true};
        if (!stored || (stored->key == key.bytes && stored->value_damaged)) return {PageCopy::State::damaged};
        if (stored->key == key.bytes) return {PageCopy::State::found, std::string(stored->value)};
        of_others.push_back(found.address);
    }
}

std::string_view StoredPages::read(PageNumber page) {
    const auto [at, is_new] = copies_.try_emplace(page);
    if (is_new) at->second = copy(page);
    has_met_io_error_ |= at->second.is_io_error;
    if (at->second.state != PageCopy::State::found) throw Missing{};
    return at->second.bytes;
}

namespace {

enum class PagesVerdict : uint8_t { sound, damaged, unreadable };

PagesVerdict verify_stored_pages(Store& store, SlotId slot, std::string_view head) {
    constexpr uint64_t kBytesAtOnce = 1 << 20;
    const PageOwner owner = *page_owner(ValueType::cell, head);
    const StoredPages all(store, slot, owner.collection);
    PageNumber element_pages = 0;  // that exist without a gap, from the first on
    for (PageNumber page = 0; page < owner.bound; ++page) {
        const PageCopy copy = all.copy(page);
        if (copy.state == PageCopy::State::damaged)
            return copy.is_io_error ? PagesVerdict::unreadable : PagesVerdict::damaged;
        if (copy.state == PageCopy::State::found && page == 2 * element_pages + 1) ++element_pages;
    }
    // A string has no dots to compare, so its pages need only exist.
    if (const auto string = read_string_head(decode_valid_cell(head)))
        return element_pages >= page_owner(kLargeString, string->record)->bound ? PagesVerdict::sound
                                                                                : PagesVerdict::damaged;
    for (PageCheck check; !check.is_done();) {
        StoredPages some(store, slot, owner.collection);
        try {
            check.step(head, some, kBytesAtOnce);
        } catch (const StoredPages::Missing&) {
            return some.has_met_io_error() ? PagesVerdict::unreadable : PagesVerdict::damaged;
        }
    }
    return PagesVerdict::sound;
}

}  // namespace

bool has_sound_pages(Store& store, SlotId slot, std::string_view head) {
    return verify_stored_pages(store, slot, head) == PagesVerdict::sound;
}

bool has_damaged_pages(Store& store, SlotId slot, std::string_view head) {
    return verify_stored_pages(store, slot, head) == PagesVerdict::damaged;
}

}  // namespace torc
