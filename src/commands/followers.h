// The Redis replicas of this node, including tools that use the replication protocol. Implemented by node/.
// Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct Call;
struct ClientState;

class Followers {
  public:
    virtual ~Followers() = default;

    /// The options that a replica announces with REPLCONF.
    struct Introduction {
        int64_t port = 0;
        std::string address;             // empty: the connection's
        bool knows_continue_id = false;  // +CONTINUE may name the stream (capa psync2)
        bool only_data = false;          // close the connection after the snapshot
        bool only_functions = false;     // likewise, and without keys
        bool field_expiry = false;       // it accepts hashes with expiring fields
    };
    virtual void introduce(ClientState& client, const Introduction& itself) = 0;
    virtual Introduction introduction(const ClientState& client) const = 0;

    /// Attaches a replica. PSYNC passes its replication id and offset, SYNC neither. All shards are locked.
    virtual void follow(Call& call, std::string_view stream, int64_t offset) = 0;
    /// REPLCONF ACK offset [FACK synced_offset]: how much it has applied, and has on its disk (0: nothing).
    virtual void acknowledge(ClientState& client, uint64_t offset, uint64_t synced_offset) = 0;

    struct Fact {
        std::string address;
        int64_t port = 0;
        std::string_view state;   // as INFO has it
        uint64_t offset = 0;      // acknowledged
        int64_t lag_seconds = 0;  // since its last acknowledgement
    };
    struct Facts {
        std::vector<Fact> followers;
        std::optional<int64_t> good_replicas;  // within min-replicas-max-lag, if min-replicas-to-write is set
        std::string stream;
        uint64_t offset = 0;
        uint64_t unsent_keys = 0;  // on a cluster: changed, but not in the stream yet
        bool has_backlog = false;
        uint64_t first_offset = 0, backlog_bytes = 0;
        uint64_t full_syncs = 0, partial_syncs = 0, refused_partial_syncs = 0;
    };
    virtual Facts facts() const = 0;
};

}  // namespace torc
