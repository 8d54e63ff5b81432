// One state transfer on the node that is behind (docs/internals/linearizable.md). It passes these stages:
//
//   comparing   differing keys and the leader's new entries go into the redo file; the copy stays as it is
//   syncing     the log and the file are synced. A small difference skips this and the next four: it is
//               applied as one frame of the log, which is just as atomic
//   sealing     from here on the group counts the copy as being at the file's position
//   applying    the file is applied, while later entries collect in a second file, the tail
//   settling    the log is synced, and the file removed
//   following   the tail is applied, until the leader's backlog can do the rest
//
// Up to `sealing` the transfer ends as soon as the group wants it no more. Afterwards it goes on through
// elections and ring changes.
//
// Thread rule: the driver's thread. It must be owned by a shared_ptr.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/linearizable/state_transfer/copy_comparison.h"
#include "node/linearizable/state_transfer/entry_puller.h"
#include "node/linearizable/state_transfer/redo_applier.h"

namespace torc {

class IncomingTransfer : public std::enable_shared_from_this<IncomingTransfer> {
  public:
    /// `on_end` is called once, when nothing of the transfer runs any more. It gets no error if the transfer
    /// is complete, or just isn't wanted.
    using OnEnd = std::function<void(const std::optional<Error>&)>;
    IncomingTransfer(const TransferContext& context, TransferClient& client, GroupId group, OnEnd on_end);

    /// Begins a transfer from the leader of that term.
    void begin(const Term& term);
    /// Instead, at the start: applies the group's sealed file, or removes it if it's obsolete.
    void resume();
    /// Checks whether the transfer is still wanted, and repeats what had to wait.
    void on_timer();
    /// Something has happened to the group, which wants a transfer of this term.
    void on_wanted(const Term& term);

  private:
    enum class Stage : uint8_t { comparing, syncing, sealing, applying, settling, following, ending };
    struct Lane {
        uint64_t channel = 0;
        CopyComparison comparison;
    };

    // ---- before the seal
    void begin_lanes(const LeaderState& leader);
    void step_lane(Lane& lane, std::string answer);
    void ask_for(Lane& lane, std::string question);
    void end_comparing();
    void sync_files();
    bool begin_seal();
    void apply_at_once();
    bool is_still_wanted();

    // ---- after it
    void seal();
    void apply_step();
    void settle();
    void follow_step();
    /// Returns false if the next step has to wait, or the transfer has ended.
    bool may_apply(void (IncomingTransfer::*step)());
    bool is_outdated() const;
    void note_position();
    void finish();
    void give_up(const Error& error);

    void on_entries();
    void end(std::optional<Error> error);
    void end_when_idle();
    void make_applier(const RedoTarget& target);
    /// `then` isn't called once the transfer is ending.
    template <class Work, class Then>
    void aside(Work work, Then then);

    const TransferContext& context_;
    TransferClient& client_;
    NodeCore& node_;
    const GroupId group_;
    const OnEnd on_end_;
    RedoFile file_, tail_;
    Stage stage_ = Stage::comparing;
    Term term_;
    uint32_t generation_ = 0;
    Position base_;  // of the copy that is compared
    int64_t wanted_ms_ = 0;
    LeaderState leader_;  // as of the last answer of a lane
    std::vector<std::unique_ptr<Lane>> lanes_;
    size_t lanes_done_ = 0;
    std::optional<EntryPuller> puller_;
    std::optional<RedoApplier> applier_;
    bool is_durable_ = false;  // the file is sealed on the disk, or about to be
    bool is_resumed_ = false;
    bool keeps_file_ = false;
    unsigned failed_steps_ = 0;
    unsigned tasks_ = 0;                           // on other threads
    void (IncomingTransfer::*retry_)() = nullptr;  // at the next tick
    bool is_removing_ = false;
    std::optional<Error> error_;
};

}  // namespace torc
