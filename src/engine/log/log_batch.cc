#include "engine/log/log_batch.h"

#include <algorithm>

#include "base/scratch.h"

namespace torc {
namespace {

/// A batch of many pages grows in few steps, since each step copies it to memory that must be faulted in.
void grow_early(std::string& bytes, size_t added) {
    constexpr size_t kLargeBytes = 128 << 10, kMaxEarlyBytes = 16 << 20, kFactor = 8;
    if (bytes.size() >= kLargeBytes && bytes.size() + added > bytes.capacity())
        bytes.reserve(std::max(bytes.size(), std::min(bytes.size() * kFactor, kMaxEarlyBytes)));
}

}  // namespace

void LogBatch::clear() {
    changes_.clear();
    bytes_.clear();
    release_if_large(changes_, bytes_);
}

size_t LogBatch::add(RecordFields fields) {
    if (changes_.size() == 1) mark_first(true);
    if (!changes_.empty()) fields.flags = format::kInBatch;
    const auto offset = bytes_.size();
    grow_early(bytes_, 2 * sizeof(format::RecordHeader) + fields.key.size() + fields.value.size());
    const uint32_t size = encode_record(bytes_, fields);
    changes_.push_back({size, record_pre_hash(bytes_.data() + offset), 0, {}});
    return changes_.size() - 1;
}

void LogBatch::mark_first(bool in_batch) {
    char* record = bytes_.data();
    char& flags = record[offsetof(format::RecordHeader, flags)];
    flags = static_cast<char>(in_batch ? flags | format::kInBatch : flags & ~format::kInBatch);
    changes_.front().pre_hash = record_pre_hash(record);
}

void LogBatch::drop_last() {
    bytes_.resize(bytes_.size() - changes_.back().size);
    changes_.pop_back();
    if (changes_.size() == 1) mark_first(false);
}

size_t LogBatch::add_put(SpaceId db, const KeyRef& key, ValueType type, const std::string_view& value,
                         int64_t expire_at_ms) {
    return add({.kind = format::RecordKind::put,
                .db = db,
                .slot = key.slot,
                .type = type,
                .key = key.bytes,
                .value = value,
                .expire_at_ms = expire_at_ms});
}

size_t LogBatch::add_tombstone(SpaceId db, const KeyRef& key) {
    return add({.kind = format::RecordKind::tombstone, .db = db, .slot = key.slot, .key = key.bytes});
}

size_t LogBatch::add_delta(SpaceId db, SlotId slot, std::string_view key, std::string_view value) {
    return add({.kind = format::RecordKind::delta, .db = db, .slot = slot, .key = key, .value = value});
}

size_t LogBatch::add_flush(DbId db) {
    return add({.kind = format::RecordKind::flush, .db = db});
}

size_t LogBatch::add_swap(DbId a, DbId b) {
    const char databases[2] = {static_cast<char>(a), static_cast<char>(b)};
    return add({.kind = format::RecordKind::swap, .value = {databases, 2}});
}

}  // namespace torc
