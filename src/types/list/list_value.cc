#include "types/list/list_value.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"
#include "types/common/element_journal.h"
#include "types/list/listpack.h"
#include "types/list/packed_list.h"

namespace torc {
namespace {

constexpr size_t kHead = 5;
constexpr unsigned char kPaged = 1;  // in the layout byte
constexpr unsigned char kLarge = 2;

bool has(std::string_view bytes, unsigned char flag) {
    return !bytes.empty() && (static_cast<unsigned char>(bytes[0]) & flag) != 0;
}

}  // namespace

// ---- walking

void ListCursor::enter_next_page() {
    pages_->pages().pass();
    enter(next_page_);
}

/// Enters the page with this element. The cursor doesn't know how far its user will go, so it fetches cold
/// pages ahead in proportion to the elements that it has passed.
void ListCursor::enter(size_t index) {
    constexpr size_t kAheadPerPassed = 3;
    const size_t ahead = backwards_ ? 0 : std::min(left_, kAheadPerPassed * (left_at_start_ - left_));
    const PagedList::Run run = pages_->run_at(index, ahead);
    enter(run.entries, run.count, run.index);
    next_page_ = backwards_ ? index - left_here_ : index + left_here_;
}

void ListCursor::enter(std::string_view run, size_t count, size_t index) {
    in_numbers_ = list_run::has_numbers(run);
    at_ = run.data() + list_run::offset_of(run, count, index + (backwards_ ? 1 : 0));
    left_here_ = backwards_ ? index + 1 : count - index;
}

void ListCursor::read_number() {
    const char* const begin = backwards_ ? list_run::number_before(at_) : at_;
    const char* end = begin;
    const uint64_t number = read_varint(end);
    std::construct_at(&found_, number, static_cast<size_t>(end - begin));
}

ListCursor ListValue::from(size_t index, bool backwards) const {
    ListCursor cursor;
    const size_t count = size();
    if (index >= count) return cursor;
    cursor.backwards_ = backwards;
    cursor.left_at_start_ = cursor.left_ = backwards ? index + 1 : count - index;
    if (paged_ != nullptr) {
        cursor.pages_ = paged_.get();
        cursor.enter(index);
    } else {
        cursor.enter(elements(), count, index);
    }
    cursor.read();
    return cursor;
}

// ---- the record

ListValue::ListValue(std::string_view bytes, PageSet* pages) : record_(bytes) {
    if (!has(bytes, kPaged)) return;
    TORC_CHECK(pages != nullptr);
    paged_ = std::make_unique<PagedList>(*pages, bytes);
    journal_ = pages->journal;
    paged_is_large_ = has(bytes, kLarge);
}

std::string_view ListValue::bytes() const {
    if (paged_ != nullptr) return paged_->record(paged_is_large_ ? kLarge : 0);
    return record_.view();
}

std::string_view ListValue::elements() const {
    return record_.size() == 0 ? std::string_view() : record_.view().substr(kHead);
}

size_t ListValue::size() const {
    if (paged_ != nullptr) return paged_->size();
    return record_.size() == 0 ? 0 : load_le<uint32_t>(record_.data() + 1);
}

/// As ValueBytes::splice(); a record without bytes gets its head first.
char* ListValue::splice(size_t offset, size_t removed, size_t added) {
    if (record_.size() == 0) std::memset(record_.splice(0, 0, kHead), 0, kHead);
    return record_.splice(offset, removed, added);
}

list_run::Editor ListValue::editor() {
    if (record_.size() == 0) set_size(0);
    return {record_, kHead, size()};
}

void ListValue::pack_numbers() {
    editor().pack_numbers();
}

bool ListValue::begins_with_numbers() const {
    return list_run::has_numbers(paged_ != nullptr ? paged_->run_at(0).entries : elements());
}

void ListValue::set_size(size_t size) {
    store_le(splice(1, sizeof(uint32_t), sizeof(uint32_t)), static_cast<uint32_t>(size));
}

size_t ListValue::offset_of(size_t index) const {
    return kHead + list_run::offset_of(elements(), size(), index);
}

void ListValue::move_to_pages(PageSet& pages) {
    auto paged = std::make_unique<PagedList>(pages);
    if (list_run::has_numbers(elements())) paged->begin_with_numbers();
    for (ListCursor cursor = from(0); !cursor.at_end(); cursor.next()) paged->push_back(cursor.element());
    paged_is_large_ = is_large();
    paged_ = std::move(paged);
}

void ListValue::leave_pages(size_t max_bytes) {
    if (paged_ == nullptr || journal_ != nullptr || !paged_->fits(max_bytes)) return;
    std::string entries;
    for (ListCursor cursor = from(0); !cursor.at_end(); cursor.next())
        packed_list::append(entries, cursor.element());
    const size_t count = size();
    const bool had_numbers = count != 0 && begins_with_numbers();
    paged_ = nullptr;
    record_ = ValueBytes({});
    entries.copy(splice(kHead, 0, entries.size()), entries.size());
    set_size(count);
    set_large(paged_is_large_);
    if (had_numbers) pack_numbers();
}

// ---- changes

void ListValue::push_back(std::string_view element) {
    if (paged_ == nullptr) return insert(size(), element);
    if (journal_ != nullptr) journal_->insert(size(), {{}, element});
    paged_->push_back(element);
}

void ListValue::insert(size_t index, std::string_view element) {
    if (journal_ != nullptr) journal_->insert(index, {{}, element});
    if (paged_ != nullptr) return paged_->insert(index, element);
    editor().insert(index, element);
    set_size(size() + 1);
}

void ListValue::replace(size_t index, std::string_view element) {
    if (journal_ != nullptr) {
        journal_->erase_run(index, 1);
        journal_->insert(index, {{}, element});
    }
    if (paged_ != nullptr) return paged_->replace(index, element);
    editor().replace(index, element);
}

void ListValue::erase(size_t index, size_t count) {
    if (count == 0) return;
    if (journal_ != nullptr) journal_->erase_run(index, count);
    if (paged_ != nullptr) return paged_->erase(index, count);
    editor().erase(index, count);
    set_size(size() - count);
}

size_t ListValue::remove(const Removal& removal) {
    size_t max_count = removal.max_count == 0 ? size() : removal.max_count;
    size_t first = 0;  // no earlier element is removed
    if (removal.backwards) {
        size_t found = 0;
        size_t index = size();
        for (ListCursor cursor = from(index - 1, true); !cursor.at_end() && found < max_count;
             cursor.next()) {
            --index;
            if (cursor.element() != removal.element) continue;
            ++found;
            first = index;
        }
        max_count = found;
    }
    if (paged_ != nullptr) return remove_from_pages(removal, first, max_count);
    size_t removed = 0;
    std::string kept;
    for (ListCursor cursor = from(first); !cursor.at_end(); cursor.next()) {
        if (removed < max_count && cursor.element() == removal.element)
            ++removed;
        else
            kept.append(cursor.at_, cursor.found_.entry_bytes());
    }
    if (removed == 0) return 0;
    const size_t left = size() - removed;
    const size_t offset = offset_of(first);
    kept.copy(splice(offset, record_.size() - offset, kept.size()), kept.size());
    set_size(left);
    return removed;
}

size_t ListValue::remove_from_pages(const Removal& removal, size_t first, size_t max_count) {
    constexpr size_t kMaxAtOnce = 4096;
    std::vector<size_t> found;
    size_t removed = 0;
    while (removed < max_count && first < size()) {
        const size_t wanted = std::min(max_count - removed, kMaxAtOnce);
        for (ListCursor cursor = from(first); !cursor.at_end() && found.size() < wanted;
             cursor.next(), ++first)
            if (cursor.element() == removal.element) found.push_back(first);
        // Erasing backwards keeps the remaining indexes valid.
        for (size_t i = found.size(); i-- > 0;) {
            if (removal.is_streamed) {
                paged_->pages().pass();
                (void)paged_->run_at(found[i]);  // an emptied leaf is given back only if it is in memory
            }
            erase(found[i]);
        }
        removed += found.size();
        first -= found.size();
        found.clear();
    }
    return removed;
}

bool ListValue::is_large() const {
    return paged_ != nullptr ? paged_is_large_ : has(record_.view(), kLarge);
}

void ListValue::set_large(bool large) {
    if (large == is_large()) return;
    if (paged_ != nullptr) {
        paged_is_large_ = large;
        return;
    }
    *splice(0, 1, 1) ^= static_cast<char>(kLarge);
}

size_t ListValue::listpack_bytes() const {
    size_t total = kListpackFrame;
    if (paged_ == nullptr && list_run::has_numbers(elements())) {
        const char* at = record_.data() + offset_of(0);
        for (size_t left = size(); left > 0; --left)
            total += listpack_entry_bytes(static_cast<int64_t>(read_varint(at)));
        return total;
    }
    for (ListCursor cursor = from(0); !cursor.at_end(); cursor.next())
        total += listpack_entry_bytes(cursor.element());
    return total;
}

}  // namespace torc
