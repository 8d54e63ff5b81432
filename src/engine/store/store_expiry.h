// Removes expired keys. The shards' expiry wheels list those of the index, and each table lists its own.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <array>
#include <atomic>
#include <mutex>

#include "engine/log/record_heads.h"
#include "engine/store/record_store.h"
#include "engine/store/store_index.h"

namespace torc {

class StoreExpiry {
  public:
    StoreExpiry(StoreIndex& index, RecordStore& records) : index_(index), records_(records) {}

    unsigned expire_step(WriteBatch& batch, int64_t now_ms, unsigned part, unsigned of, unsigned budget,
                         const OnExpired& on_expired);
    bool cold_expiries_wait(int64_t now_ms) const;
    unsigned expire_cold(int64_t now_ms, const OnExpired& on_expired);
    int64_t average_ttl_ms(DbId db, int64_t now_ms);

  private:
    struct DueCold {
        ExpiryWheel::Ref ref;
        LogAddress address;
    };

    void note_due_cold(std::vector<DueCold>& due);
    bool expire_one_cold(WriteBatch& batch, int64_t now_ms, const ExpiryWheel::Ref& ref, LogAddress address,
                         const RecordHead* head, const OnExpired& on_expired);
    bool table_expiries_wait(int64_t now_ms) const;
    unsigned expire_in_tables(int64_t now_ms, const OnExpired& on_expired);
    unsigned expire_in_table(WriteBatch& batch, const ShardTable& table, const TableDue& due, int64_t now_ms,
                             const OnExpired& on_expired);

    StoreIndex& index_;
    RecordStore& records_;
    std::mutex due_cold_mutex_;
    std::vector<DueCold> due_cold_;  // for the next expire_cold()
    std::atomic<size_t> due_cold_count_{0};
    std::atomic<int64_t> due_cold_since_ms_{0};
    std::array<std::atomic<uint32_t>, 64> expire_from_{};  // where each part's next step begins
    std::atomic<unsigned> table_expiry_shard_{0};
    std::atomic<int64_t> table_expiry_paused_until_ms_{INT64_MIN};
};

}  // namespace torc
