#include "tools/restore/chain_reader.h"

#include <algorithm>
#include <utility>

#include "engine/format/database_map.h"
#include "engine/format/segment_file.h"

namespace torc {
namespace {

constexpr unsigned kMappedDatabases = 256;

const Manifest& base_of(const CatalogChain& chain) {
    return chain.chain.bases.front().manifest;
}

}  // namespace

ChainReader::ChainReader(const CatalogChain& chain, std::vector<MomentSegment> log)
    : chain_(&chain), log_(std::move(log)), databases_(base_of(chain).databases) {
    widen_database_map(databases_, kMappedDatabases);
}

unsigned ChainReader::logical_db(SpaceId physical) const {
    return static_cast<unsigned>(std::ranges::find(databases_, physical) - databases_.begin());
}

Result<void> ChainReader::open_next_segment() {
    const MomentSegment& segment = log_[opened_++];
    auto file = posix_disk().open(segment.file.path, false);
    if (!file) return fail(file.error());
    file_ = std::move(*file);
    scanner_ = std::make_unique<SegmentScanner>(*file_, base_of(*chain_).directory_id, kSegmentHeaderBytes,
                                                segment.segment.bytes, true);
    return {};
}

void ChainReader::take(const RecordView& record) {
    record_ = record;
    if (record.kind == format::RecordKind::batch)
        frame_ = record.lsn - record.batch_count + 1;
    else if ((record.flags & format::kInBatch) == 0)
        frame_ = record.lsn;
    if (record.kind == format::RecordKind::swap && record.lsn > base_of(*chain_).databases_lsn)
        std::swap(databases_[static_cast<DbId>(record.value[0])],
                  databases_[static_cast<DbId>(record.value[1])]);
}

Result<void> ChainReader::advance() {
    while (scanner_ || opened_ < log_.size()) {
        if (!scanner_)
            if (auto opened = open_next_segment(); !opened) return opened;
        const auto step = scanner_->next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) {
            scanner_.reset();
            file_.reset();
        } else if (step->kind == SegmentScanner::Kind::record && !step->record.value_damaged) {
            take(step->record);
            break;
        }
    }
    return {};
}

}  // namespace torc
