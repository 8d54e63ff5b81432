// The last part of a start: pages whose newest record is a delta are rebuilt, and enter the index as the
// dirty pages that they were.
//
// A page that can't be rebuilt stays out of the index, so reading it fails. Nothing is written about it. Its
// segments are kept from compaction instead: the next start then finds the page lost again, or whole if a
// missing file is back.
#include <fmt/format.h>

#include <algorithm>

#include "engine/index/page_replay.h"
#include "engine/store_impl.h"

namespace torc {

Result<void> Store::Impl::redo(RecoveryReport& report) {
    const RedoPlan plan = std::exchange(report.redo, {});
    if (plan.pages.empty()) return {};
    auto replayed = replay_pages(*segments, plan);
    if (!replayed) return fail(replayed.error());
    uint64_t lost = 0;
    for (size_t i = 0; i < plan.pages.size(); ++i) {
        const RedoPage& wanted = plan.pages[i];
        ReplayedPage& page = (*replayed)[i];
        if (page.record == nullptr) {
            ++lost;
            segments_of_lost_pages.push_back(wanted.image_segment);
            continue;
        }
        install_dirty(wanted, page.record.release(), page.link);
    }
    checkpoints.is_wanted.store(true, std::memory_order_relaxed);  // the redo LSN is zero until then
    if (lost == 0) return {};
    segments_of_lost_pages.insert(segments_of_lost_pages.end(), plan.segments.begin(), plan.segments.end());
    std::ranges::sort(segments_of_lost_pages);
    report.damaged_records += lost;
    report.messages.push_back(fmt::format(
        "{}: {} pages of large values can't be rebuilt, because changes to them are damaged or missing. "
        "Reads of those pages fail until their keys are deleted or replaced",
        options.directory, lost));
    return {};
}

void Store::Impl::install_dirty(const RedoPage& wanted, Record* record, uint32_t link) {
    const Where w = where(wanted.db, wanted.slot);
    record->set_address(
        SegmentSetWriter::of(*segments).address_of(wanted.image_segment, wanted.image_offset));
    record->set_access(fresh_access(clock.wall_ms()));
    segments->add_live(record->address(), wanted.image_bytes);
    change_index(w, [&](HashIndex::Context& context) {
        w.table.insert(wanted.hash, IndexEntry::resident(record), context);
    });
    account_record(w, record, +1);
    w.part.keys.add(1);
    DirtyPage& page = make_dirty(wanted.db, wanted.slot, record, wanted.image_bytes);
    page.link = link;
    page.has_delta = true;
    page.bytes = padded_size(record);
    dirty_bytes.fetch_add(uint64_t{page.bytes} - wanted.image_bytes, std::memory_order_relaxed);
}

}  // namespace torc
