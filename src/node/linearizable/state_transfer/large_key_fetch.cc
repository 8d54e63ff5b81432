#include "node/linearizable/state_transfer/large_key_fetch.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "keyspace/cells/collection_fetch.h"
#include "keyspace/stored_pages.h"
#include "node/linearizable/state_transfer/copy_reader.h"
#include "node/linearizable/state_transfer/redo_applier.h"

namespace torc {
namespace {

/// A difference waits in memory, and is merged in one hold of the shard's lock.
constexpr uint64_t kLargestRangeDifferenceBytes = uint64_t{16} << 20;

auto malformed_pages_answer() {
    return fail(ErrorKind::invalid, "the leader's answer about a large collection is malformed");
}

auto must_copy_pages() {
    return fail(ErrorKind::refused, "the collection can't be compared by ranges");
}

}  // namespace

std::string LargeKeyFetch::question() const {
    std::string question(1, static_cast<char>(TransferQuestion::pages));
    append_text(question, key_);
    question += asked_;
    return question;
}

Result<bool> LargeKeyFetch::take(std::string_view answer) {
    if (answer.starts_with(static_cast<char>(PagesAnswer::snapshot))) return take_snapshot(answer.substr(1));
    if (!answer.starts_with(static_cast<char>(PagesAnswer::fetched)) || asked_.empty())
        return malformed_pages_answer();
    return ranges_ ? compare(answer.substr(1)) : take_pages(answer.substr(1));
}

Result<bool> LargeKeyFetch::take_snapshot(std::string_view answer) {
    ByteReader from(answer);
    snapshot_ = from.fixed<uint64_t>();
    head_ = from.bytes(from.left());
    if (!is_heavy_collection(head_, 0)) return malformed_pages_answer();
    ranges_.reset();
    copy_ = cells_.new_collection();
    next_page_ = 0;
    asked_ = pages_question(snapshot_, 0);
    return std::exchange(may_compare_, false) ? compare(std::nullopt) : false;
}

Result<bool> LargeKeyFetch::compare(std::optional<std::string_view> answer) {
    const auto record = unless_damaged([&] { return compare_locked(answer); });
    if (!record) {
        ranges_.reset();
        asked_ = pages_question(snapshot_, 0);  // if the leader has closed the snapshot, it names another
    }
    if (!record || record->empty()) return false;
    if (auto written = file_.append(RedoRecord::Kind::difference, *record); !written)
        return fail(written.error());
    return true;
}

Result<std::string> LargeKeyFetch::compare_locked(std::optional<std::string_view> answer) {
    const ClusterCore& cluster = cells_.cluster();
    LockedCell mine(cells_, key_, 0);
    const std::string head(mine.bytes());
    if (!is_heavy_collection(head, cluster.most_light_weight()) || !has_all_of(head_, head))
        return must_copy_pages();
    if (!ranges_) ranges_.emplace(head, head_, fetch_step_bytes(cluster));
    if (!ranges_->holds_for(head)) return must_copy_pages();
    StoredPages pages(cells_.store(), mine.key().slot, page_owner(ValueType::cell, head)->collection);
    PagedAtoms atoms(head, pages);
    if (answer && !ranges_->take(atoms, *answer)) return must_copy_pages();
    const CopyDifference difference = ranges_->difference();
    if (difference.added.size() + difference.removed.size() >
        std::min(cell_weight(head_) / 2, kLargestRangeDifferenceBytes))
        return must_copy_pages();
    if (!ranges_->is_done()) {
        asked_ = ranges_question(snapshot_, ranges_->ask(atoms));
        return {};
    }
    // The changed pages are dropped with `mine`.
    if (!merge_to_leaders_version(mine, difference)) return must_copy_pages();
    return difference_record(key_, CellView::of_valid(head).digest(), difference);
}

Result<bool> LargeKeyFetch::take_pages(std::string_view pages) {
    if (pages.empty()) return false;  // the leader is still checking them
    const PageNumber bound = page_owner(ValueType::cell, head_)->bound;
    std::string record;
    append_le(record, copy_);
    append_le(record, key_slot(key_));
    append_le(record, bound);
    append_le(record, next_page_);
    record += pages;
    ByteReader from(pages);
    for (; !from.at_end() && next_page_ < bound; ++next_page_)
        if (from.fixed<uint8_t>() != 0) from.text();
    if (!from.ok() || !from.at_end()) return malformed_pages_answer();
    if (auto written = file_.append(RedoRecord::Kind::pages, record); !written) return fail(written.error());
    asked_ = pages_question(snapshot_, next_page_);
    if (next_page_ < bound) return false;

    record.resize(sizeof copy_);
    append_text(record, key_);
    record += head_;
    if (auto written = file_.append(RedoRecord::Kind::head, record); !written) return fail(written.error());
    return true;
}

}  // namespace torc
