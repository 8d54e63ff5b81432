#include "engine/table/table_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/check.h"
#include "engine/format/key_ttl.h"
#include "engine/table/table_cursor.h"
#include "engine/table/table_frame.h"
#include "engine/table/table_index.h"

namespace torc {
namespace {

constexpr size_t kTableWriteBytes = size_t{256} * 1024;
constexpr size_t kDueLinesPerFrame = 256;

}  // namespace

Result<std::unique_ptr<TableWriter>> TableWriter::create(TableFiles& files, uint64_t id, ShardId shard) {
    const std::string path = files.path_of(id);
    auto file = files.disk().create(path);
    if (!file && file.error().kind == ErrorKind::exists) {  // an earlier attempt could not remove it
        if (auto removed = files.disk().remove(path); !removed) return fail(removed.error());
        file = files.disk().create(path);
    }
    if (!file) return fail(file.error());
    return std::unique_ptr<TableWriter>(new TableWriter(files, id, shard, std::move(*file)));
}

TableWriter::TableWriter(TableFiles& files, uint64_t id, ShardId shard, std::unique_ptr<File> file)
    : files_(files),
      id_(id),
      seed_(files.checksum_seed(id)),
      file_(std::move(file)),
      compressor_(std::make_unique<TableCompressor>()),
      output_(kTableLocatorBytes, '\0') {
    footer_.shard = shard;
}

TableWriter::~TableWriter() {
    if (file_ == nullptr) return;
    file_.reset();
    (void)files_.disk().remove(files_.path_of(id_));  // otherwise the next start removes it
}

Result<void> TableWriter::add(const TableEntry& entry, int64_t due_ms, uint8_t due_kind) {
    const TablePoint point = entry.point();
    const bool follows =
        blocks_ == 0 || last_point_ < point || (last_point_ == point && last_key_ < entry.key.bytes);
    if (!follows || entry.key.shard() != footer_.shard || entry.space >= 2 * kPagesOf)
        return fail(ErrorKind::invalid,
                    fmt::format("{}: an entry of slot {} is out of order", files_.path_of(id_), point.slot));
    if (ends_block(point, table_entry_size(entry))) {
        if (auto ended = end_block(); !ended) return ended;
    }
    if (block_.empty()) begin_block(point);
    append_table_entry(block_, entry);
    copied_frame_.clear();
    last_point_ = point;
    last_key_ = entry.key.bytes;

    TableRun& run = footer_.runs.back();
    ++run.entries;
    if (expires_by_fields(entry.type, entry.value, entry.expire_at_ms)) ++run.entries_expiring_by_fields;
    if (key_ttl_at_ms(entry.type, entry.value, entry.expire_at_ms) != kNoExpiry) ++run.entries_with_ttl;
    filter_keys_.push_back(TableIndex::filter_key(entry.space, entry.key.hash));
    if (due_ms != kNoExpiry)
        due_.push_back({std::max<int64_t>(due_ms, 0), entry.key.hash, point.slot, point.space, due_kind});
    return {};
}

Result<void> TableWriter::copy(const TableCursor& cursor, int64_t due_ms, uint8_t due_kind) {
    TORC_CHECK(cursor.next_entry_ > 0);
    if (auto added = add(cursor.entries_[cursor.next_entry_ - 1], due_ms, due_kind); !added) return added;
    if (cursor.entries_.size() == 1 && block_.size() == cursor.raw_.size()) copied_frame_ = cursor.frame_;
    return {};
}

void TableWriter::add_damage(const TableRange& range) {
    TORC_CHECK(range.first <= range.last && range.first.slot == range.last.slot &&
               shard_of(range.first.slot) == footer_.shard);
    footer_.damage.push_back(range);
}

void TableWriter::set_losses(TableLosses losses, std::span<const TablePoint> replaced) {
    normalize_ranges(footer_.damage);
    footer_.losses = std::move(losses);
    footer_.losses.add_replaced(replaced, footer_.damage);
}

bool TableWriter::ends_block(const TablePoint& point, size_t entry_bytes) const {
    if (block_.empty()) return false;
    if (point.slot != last_point_.slot || point.space != last_point_.space) return true;
    return block_.size() + entry_bytes > kTableBlockBytes &&
           table_prefix(point.position) != table_prefix(last_point_.position);
}

void TableWriter::begin_block(const TablePoint& point) {
    if (fences_.empty())
        footer_.parts.push_back({.first = {point.slot, point.space, table_prefix(point.position)},
                                 .first_block = blocks_,
                                 .offset = bytes()});
    if (blocks_ == 0 || point.slot != last_point_.slot || point.space != last_point_.space)
        footer_.runs.push_back({.slot = point.slot, .space = point.space, .first_block = blocks_});
    fences_.push_back(TableIndex::fence(point.position, bytes()));
    ++blocks_;
}

Result<void> TableWriter::end_block() {
    if (copied_frame_.empty())
        compressor_->append_frame(output_, block_, seed_, bytes());
    else
        append_moved_table_frame(output_, copied_frame_, seed_, bytes());
    footer_.raw_bytes += block_.size();
    footer_.largest_raw_block = std::max<uint64_t>(footer_.largest_raw_block, block_.size());
    block_.clear();
    if (filter_keys_.size() >= limits_.part_entries || fences_.size() >= limits_.part_blocks) end_part();
    return write_output(kTableWriteBytes);
}

void TableWriter::end_part() {
    TablePart& part = footer_.parts.back();
    part.blocks = static_cast<uint32_t>(fences_.size());
    part.index_offset = bytes();
    append_plain_table_frame(output_, TableIndex::encode(fences_, filter_keys_), seed_, bytes());
    part.due_offset = bytes();
    std::ranges::sort(due_);
    if (!due_.empty()) part.first_due_ms = due_.front().at_ms;
    for (size_t i = 0; i < due_.size(); i += kDueLinesPerFrame) {
        const auto lines = std::span(due_).subspan(i, std::min(kDueLinesPerFrame, due_.size() - i));
        append_plain_table_frame(output_, encode_table_dues(lines), seed_, bytes());
    }
    part.end_offset = bytes();
    fences_.clear();
    filter_keys_.clear();
    due_.clear();
}

Result<void> TableWriter::write_output(size_t min_bytes) {
    if (bytes() >= kLargestTableBytes || blocks_ == UINT32_MAX)
        return fail(ErrorKind::no_space,
                    fmt::format("{}: a table can't be larger than 1 TB", files_.path_of(id_)));
    if (output_.size() < min_bytes) return {};
    const std::string_view piece = output_;
    if (auto written = file_->write_at(written_, {&piece, 1}); !written) return written;
    written_ += output_.size();
    output_.clear();
    return {};
}

Result<uint64_t> TableWriter::finish(Lsn watermark, std::string_view annex) {
    if (!block_.empty()) {
        if (auto ended = end_block(); !ended) return fail(ended.error());
    }
    if (!fences_.empty()) end_part();
    footer_.watermark = watermark;
    normalize_ranges(footer_.damage);
    const std::string footer = encode_table_footer(footer_, annex);
    std::array<std::string, 2> locators;
    for (std::string& locator : locators) {
        const uint64_t offset = bytes();
        append_plain_table_frame(output_, footer, seed_, offset);
        locator = encode_table_locator(
            {.identity = files_.identity(id_), .footer_offset = offset, .footer_bytes = bytes() - offset});
    }
    output_ += locators[1];
    const std::string_view first = locators[0];
    if (auto written = write_output(0); !written) return fail(written.error());
    if (auto written = file_->write_at(0, {&first, 1}); !written) return fail(written.error());
    if (auto synced = file_->sync(); !synced) return fail(synced.error());
    file_.reset();
    return written_;
}

}  // namespace torc
