#include "keyspace/cells/opened_cell.h"

#include "base/check.h"
#include "keyspace/page_overlay.h"
#include "types/stream/stream_value.h"

namespace torc {

void OpenedCell::open(PageSet& pages, bool uses_all_kinds) {
    kept_.reset();
    recorder_.clear();
    recorder_.uses_all_kinds = uses_all_kinds;
    pages_.emplace(pages).elements.journal = &recorder_;
}

CellView OpenedCell::write(std::string& head, std::string& delta, const CellView& old_head, WriteStamp stamp,
                           std::string_view record, int64_t expire_at_ms) {
    TORC_CHECK(is_paged_cell(old_head.bytes()) &&
               page_owner(ValueType::cell, old_head.bytes())->collection == pages_->all.collection());
    if (kept_) {
        head = kept_->head;
        delta = kept_->delta;
        kept_.reset();
        return CellView::of_valid(head);
    }
    if (PageSet* const elements = &pages_->elements; old_head.type() == ValueType::stream)
        recorder_.compare_streams(StreamValue(*old_head.plain_value(), elements),
                                  StreamValue(record, elements));
    CellView next;
    const auto made =
        write_paged(head, old_head, *pages_, {stamp, record, expire_at_ms, recorder_.changes()}, &next);
    if (!made) throw PageIsDamaged{};
    write_delta(delta, *made);
    recorder_.clear();
    return next;
}

}  // namespace torc
