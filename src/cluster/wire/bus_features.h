// The versions of the bus protocol, and the first version of each feature that some peer may lack. A link has
// the highest version that both ends speak. bus/peer_versions.h says whether all members have a feature.
//
// docs/internals/bus-protocol.md has the same table, and a test compares the two.
#pragma once

#include <cstdint>

namespace torc {

/// That of the first release. The handshake refuses an older peer.
inline constexpr uint16_t kBusVersionMin = 5;
inline constexpr uint16_t kBusVersionMax = 12;

namespace bus_since {
enum : uint16_t {
    kLinkQuestions = 6,       // question and sending: a node confirms that it replicates over a link
    kFencing = 6,             // doubt, and the status doubted
    kPublish = 6,             // publish: pub/sub across nodes
    kUsers = 6,               // users: replicated ACL users
    kCollections = 7,         // cells that hold collections
    kOneCoordinator = 7,      // rings in which one node coordinates all shards
    kPatches = 8,             // patch: a write as a difference from the former cell
    kPagedCells = 8,          // deltas, heads and fetches of cells in pages
    kFunctions = 8,           // functions: replicated function libraries
    kTracking = 8,            // tracking, telling and changed, for client-side caching
    kGcEpochs = 8,            // round and progress, for purging tombstones early
    kRaces = 9,               // seen dots in merges, and the status concurrent
    kReceipts = 9,            // receipts and authors in merges
    kEdits = 9,               // patches of one element of a collection
    kGroupEdits = 9,          // single edits of a stream's groups in deltas
    kForwardedUser = 9,       // the user's name in a forwarded transaction
    kEvents = 9,              // events: a node asks for keyspace events
    kDatabases = 9,           // numbered databases in cell names; JSON and Bloom filters
    kSpares = 9,              // rings with spares or the setting all; waiting for a switch
    kLinearizable = 9,        // linearizable keys: their rings, admission terms and messages
    kStepDown = 9,            // confirmed notices of a planned stop
    kRelays = 10,             // relay frames
    kPieces = 10,             // large frames in pieces
    kFrameLsns = 10,          // LSNs in the head of a data frame
    kMemberKeys = 10,         // requests for other members' public keys
    kFounding = 10,           // the election of a founder
    kSuccession = 10,         // recalls, and a node that takes the place of its former id
    kClusterTime = 10,        // frames that compare the cluster time
    kDiskReports = 10,        // reports of a node's disk state
    kHandoffReports = 10,     // reports of the shards that have keys to hand off
    kScriptKills = 10,        // SCRIPT KILL and FUNCTION KILL on other nodes
    kClusterClientPort = 10,  // a control link names the cluster-client-port
    kFactorMoves = 10,        // rings whose replication factor is changing
    kSwaps = 10,              // rings that have swapped databases
    kColocation = 10,         // rings that have used co-location
    kTransactions = 10,       // cross-shard transactions, and rings that have grown
    kScanPositions = 10,      // SCAN cursors with a position inside a slot
    kForShards = 10,          // the prefix torc.shards of a forwarded command
    kManySlots = 10,          // forwarded reads with keys of several slots
    kUnblock = 10,            // unblock: the end of a forwarded WAIT or WAITAOF
    kSubscribers = 10,        // subscribers, confirm and flush
    kMarkedEvents = 10,       // a mark on published keyspace events
    kWritten = 10,            // written, and the client's id in an attempt for a leader
    kLeases = 10,             // read leases, of replicas and of leaders
    kScripts = 10,            // script: a script travels once, and commands name it
    kEntryPatches = 10,       // patches in linearizable entries
    kBacklog = 10,            // backlog: the age of the entries that a node needs
    kRefilling = 10,          // progress says that a node has restarted empty
    kBacking = 11,            // a node trusts its copy only while a majority backs it
    kUses = 11,               // used: a replica has served a read of a key that may be evicted
    kOrigins = 11,            // origins, expiry atoms, exact scores, names in lists, folds, blind logs
    kDeadlineTime = 11,       // deadlines and promises in deadline time
    kEventChoices = 11,       // events: the count of choices
    kProvisional = 11,        // provisional rings
    kStepOptions = 11,        // steps with options, reserved dots, shipped commands or parts of values
    kSearch = 11,             // definitions of search indexes, and the parts of queries
    kBulkRepair = 11,         // exchanges with sizes, streams and keys outside tables, or for a handoff
    kCursorRounds = 12,       // the rounds by which a cursor makes its pages
    kFollowing = 12,          // a node says that it follows a Redis primary
    kMessageAcks = 12,        // batches of numbered messages for subscribers
};
}  // namespace bus_since
}  // namespace torc
