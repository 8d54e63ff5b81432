// The header of the record that opens a batch. A batch has no slot, so that field extends its length.
#pragma once

#include <cstdint>

#include "engine/format/format.h"

namespace torc::format {

/// A batch is built in memory, so none reaches this.
inline constexpr uint64_t kMaxBatchBytes = (uint64_t{1} << 48) - kAlignment;

/// `count` records follow, with at most kMaxBatchBytes together. LSN and checksums are zero.
inline RecordHeader batch_header(uint64_t count, uint64_t bytes) {
    RecordHeader header{};
    header.kind = static_cast<uint8_t>(RecordKind::batch);
    header.key_length = static_cast<uint32_t>(count);
    header.value_length = static_cast<uint32_t>(bytes);
    header.slot = static_cast<uint16_t>(bytes >> 32);
    return header;
}

inline uint64_t batch_bytes_of(const RecordHeader& header) {
    return uint64_t{header.slot} << 32 | header.value_length;
}

}  // namespace torc::format
