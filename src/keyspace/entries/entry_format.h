// The payload of a consensus group's entry:
//
//   i64 the leader's cluster time in ms | u32 n | n bytes of receipts | changes
//
// The changes are those of bus/bus_message.h: a key with its new cell, a delta, or nothing for a deletion.
// One change may also delete all keys of a shard (keyspace/cells/flush_change.h).
// The first entry of a term has no payload at all. Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

struct EntryPayload {
    int64_t time_ms = 0;
    std::string_view receipts;
    std::string_view changes;
};

/// The bytes before the receipts.
class EntryHead {
  public:
    static constexpr size_t kBytes = 12;

    EntryHead(int64_t time_ms, size_t receipt_bytes) {
        store_le(bytes_.data(), time_ms);
        store_le(bytes_.data() + 8, static_cast<uint32_t>(receipt_bytes));
    }
    std::string_view bytes() const { return {bytes_.data(), bytes_.size()}; }

  private:
    std::array<char, kBytes> bytes_;
};

/// Nothing if it is malformed. The views point into `payload`; the changes aren't checked.
inline std::optional<EntryPayload> parse_entry(std::string_view payload) {
    if (payload.empty()) return EntryPayload{};
    if (payload.size() < EntryHead::kBytes) return std::nullopt;
    const size_t receipt_bytes = load_le<uint32_t>(payload.data() + 8);
    const std::string_view rest = payload.substr(EntryHead::kBytes);
    if (rest.size() < receipt_bytes) return std::nullopt;
    return EntryPayload{load_le<int64_t>(payload.data()), rest.substr(0, receipt_bytes),
                        rest.substr(receipt_bytes)};
}

}  // namespace torc
