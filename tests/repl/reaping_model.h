// A model of forgetting tombstones by confirmation instead of by age: a few keys of one shard, on machines
// with threads, links, logs that lose what isn't synced, and copies of directories that somebody restores.
// Each rule can be left out, to see which history breaks the rest (reaping_model_test.cc).
//
// The rule is that of keyspace/cluster_state/reaping_rounds.h. Machines go through rounds in step: in each
// one the operations begun before it end, and the log is synced. Messages bear their sender's round, and none
// is taken from below the fence. A tombstone that all have confirmed goes four rounds later, unless a machine
// has started anew or has held a copy that isn't its own.
//
// A directory below the fence is replaced by an empty machine, and what it has is offered as a stranger's.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "repl/cell/cell.h"

namespace torc {

struct ReapingRules {
    bool syncs = true;             // in each round
    bool drains = true;            // a round waits for the operations begun before it
    bool fences_links = true;      // a message from below the fence is dropped
    bool fences_strangers = true;  // of one below it no unknown value is taken
    bool fences_directories = true;
    bool minds_foreign = true;       // a stand-in that has held a copy ends the reap
    bool minds_starts = true;        // so does a new run
    bool writes_off_by_ring = true;  // else rounds just go on without who is away
    bool writes_off_one = true;      // only while all others are there; else a majority will do
};

class ReapingModel {
  public:
    static constexpr size_t kThreads = 2, kKeys = 2, kMaxWrites = 96;

    /// The first `owners` machines own the shard; the others may stand in.
    ReapingModel(const ReapingRules& rules, size_t machines, size_t owners, uint64_t seed = 1);

    // ---- one history by hand. `key` is 0 where it isn't named

    void set(size_t machine, size_t key = 0);
    void del(size_t machine, size_t key = 0);
    /// An operation that holds the machine's present copy, and may send it until it ends.
    size_t begin(size_t machine, size_t thread, size_t key = 0);
    void send(size_t operation, size_t to);
    void end(size_t operation);
    /// The next message of that link is read, and waits for its turn there.
    void receive(size_t from, size_t thread, size_t to);
    /// All that has been sent is read and joined.
    void deliver_all();
    /// The next message takes a new link. What was sent by this one has been received, and not yet read.
    void break_link(size_t from, size_t thread, size_t to);
    /// All owners join each other's copies, and sync.
    void exchange();
    void sync(size_t machine);
    void lose_power(size_t machine);
    void copy_directory(size_t machine);
    void restore_directory(size_t machine);
    /// What a stand-in has goes when all owners have it.
    bool drop_foreign(size_t machine, size_t key = 0);
    /// False: its directory is an older copy.
    bool start(size_t machine);
    /// An empty machine takes its place; its directory is a stranger's from now on.
    void replace(size_t machine);
    /// A partition, played one side at a time: these serve, the others are away.
    void play_side(std::initializer_list<size_t> side);
    /// Those that serve stop waiting for this one, if the rules let them. The member that gains its shard is
    /// played by an empty machine in its place.
    void write_off(size_t machine);
    void strangers_offer();
    /// As far as it comes: true when the tombstone went, false when something has to happen first. Goes on
    /// from there when it's called again.
    bool reap(size_t by, size_t key = 0);

    /// Of the machine's copy: "(nil)" when it shows nothing.
    std::string shows(size_t machine, size_t key = 0) const;
    /// What nobody takes from strangers.
    size_t kept_aside() const { return kept_aside_; }

    // ---- or a random one

    /// One event. Empty when all is as it must be, else what is wrong.
    std::string step();
    /// Everything starts, arrives and is exchanged. Then nothing deleted is back, and nothing acknowledged
    /// is nowhere.
    std::string heal();
    size_t reaped() const { return reaped_; }

  private:
    static constexpr uint64_t kRoundsPerRing = 1'000'000;
    using Set = std::bitset<kMaxWrites>;
    struct Copy {
        std::string cell = {};
        Set known = {};
    };
    struct Directory {
        std::array<Copy, kKeys> copies = {};
        uint64_t reached = 0, fence = 0;  // a file of their own
    };
    struct Machine {
        ActorId actor = 0;
        bool serves = false;
        bool is_left_out = false;         // of rounds
        std::vector<Directory> log = {};  // the first is synced, the last is what the process sees
        std::vector<Directory> copied = {};
        uint64_t fence = 0, started_at = 0;
        uint64_t under_way = 0, begun = 0;  // a round, and the event that began it
        bool held_foreign = false;          // since its last round
        Directory& now() { return log.back(); }
        const Directory& now() const { return log.back(); }
    };
    struct Operation {
        size_t machine = 0, thread = 0, key = 0;
        Copy copy = {};
        uint64_t begun = 0;
        bool merges = false;  // a message that waits for a lock, say
        bool ended = false;
    };
    struct Message {
        size_t key = 0;
        Copy copy = {};
        uint64_t round = 0;
    };
    struct Link {
        size_t from = 0, thread = 0, to = 0;
        bool replaced = false;  // the receiver may still work through what it has received
        std::deque<Message> messages = {};
    };
    enum class Phase : uint8_t { confirm, wait, drop, over };
    struct Reap {
        size_t by = 0, key = 0;
        Copy tombstone = {};
        Phase phase = Phase::confirm;
        uint64_t from = 0, until = 0;  // rounds
        ActorId last_actor = 0;
        std::vector<bool> done = {};
    };

    bool owns(size_t machine) const { return machine < owners_; }
    bool all_serve() const;
    void append(size_t machine, Directory next);
    void join_all();
    void write(size_t machine, size_t key, bool deletes);
    void join(size_t machine, size_t key, const Copy& copy);
    void run_merge(size_t operation);
    Link& link(size_t from, size_t thread, size_t to);
    void deliver(size_t link);
    static void break_link(Link& link, size_t received);
    void stop(size_t machine);
    bool is_older_copy(size_t machine) const;
    bool has_unknown(size_t owner, size_t key, const Copy& copy) const;
    void begin_reap(size_t by, size_t key);
    bool has_old_operations(size_t machine, uint64_t before) const;
    bool has_tombstone(const Reap& reap, size_t machine) const;
    void advance(Reap& reap, size_t machine);
    uint64_t reached_by_all() const;
    bool go_round(size_t machine);
    void drop(Reap& reap, size_t machine);
    void next_phase(Reap& reap);
    void note_acknowledged();
    Set shown_writes(const Copy& copy) const;
    std::string check() const;

    const ReapingRules rules_;
    const size_t owners_;
    Rng rng_;
    uint64_t events_ = 1;
    uint64_t round_zero_ = kRoundsPerRing;  // of the ring
    uint64_t held_in_ = 0;                  // the last round in which a machine has held a foreign copy
    Stamp clock_ = 1000;
    ActorId last_actor_ = 0;
    std::vector<Machine> machines_;
    std::vector<Directory> strangers_;
    std::vector<Operation> operations_;
    std::vector<Link> links_;
    std::vector<Reap> reaps_;
    std::vector<Set> covers_;            // of each write
    Set deletes_, acknowledged_, gone_;  // gone: what a reaped tombstone had covered
    size_t kept_aside_ = 0, reaped_ = 0;
};

}  // namespace torc
