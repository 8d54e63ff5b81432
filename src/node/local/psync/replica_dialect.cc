#include "node/local/psync/replica_dialect.h"

#include <array>

#include "export/field_expiry.h"
#include "rdb/dump_payload.h"
#include "rdb/stream_payload.h"
#include "resp/wrapped_command.h"

namespace torc {

void ReplicaDialect::add_for_torc(ChangeDraft& draft, DbId db,
                                  std::span<const std::string_view> words) const {
    if (has_torc) draft.add(db, {"PING", wrap_command(words)});
}

void ReplicaDialect::add_field_expiry(ChangeDraft& draft, DbId db,
                                      std::span<const std::string_view> words) const {
    field_expiry ? draft.add(db, words) : add_for_torc(draft, db, words);
}

void ReplicaDialect::add_restore(ChangeDraft& draft, DbId db, std::string_view key, int64_t expire_at_ms,
                                 std::string payload) const {
    const std::string at_ms = std::to_string(expire_at_ms == kNoExpiry ? 0 : expire_at_ms);
    const auto restore = [&](std::string_view bytes) {
        return std::array<std::string_view, 6>{"RESTORE", key, at_ms, bytes, "REPLACE", "ABSTTL"};
    };
    if (!field_expiry && has_field_expiry(payload)) {
        draft.add(db, restore(without_field_expiry(payload)));
        return add_for_torc(draft, db, restore(payload));
    }
    // Redis ignores a stream's extras, but Torc's second release refuses them.
    if (const size_t extras = has_torc ? 0 : stream_extras(payload).size(); extras != 0) {
        payload.resize(payload.size() - extras - kPayloadFooterBytes);
        append_payload_footer(payload);
    }
    draft.add(db, restore(payload));
}

}  // namespace torc
