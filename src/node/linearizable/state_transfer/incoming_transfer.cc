#include "node/linearizable/state_transfer/incoming_transfer.h"

#include <algorithm>
#include <utility>

#include "node/linearizable/groups/group_members.h"

namespace torc {
namespace {

/// The group of all shards is compared in several lanes. Groups of one shard run side by side instead, and
/// ask for less each.
constexpr unsigned kLanesOfAllShards = 4;
constexpr size_t kShardAnswerBytes = size_t{256} << 10;
constexpr size_t kMinPacedAnswerBytes = 4096;
constexpr int64_t kPacedAnswersPerSecond = 32;
/// A broken link makes the group forget its leader for a moment.
constexpr int64_t kUnwantedTransferMs = 5000;
/// The backlog needn't hold more than the leader writes while so much of the tail is applied.
constexpr uint64_t kLastTailBytes = uint64_t{256} << 10;
constexpr unsigned kMaxFailedRedoSteps = 100;

size_t largest_answer_bytes(GroupId group) {
    return group == kGroupOfAllShards ? CopyReader::kLargestAnswerBytes : kShardAnswerBytes;
}

}  // namespace

IncomingTransfer::IncomingTransfer(const TransferContext& context, TransferClient& client, GroupId group,
                                   OnEnd on_end)
    : context_(context),
      client_(client),
      node_(context.worker.node),
      group_(group),
      on_end_(std::move(on_end)),
      file_(node_.environment.disk, node_.config.text("dir"), group, RedoFile::Use::redo),
      tail_(node_.environment.disk, node_.config.text("dir"), group, RedoFile::Use::tail) {
    const SharedGroup::Locked locked = context.groups[group].lock();
    generation_ = locked->generation();
    base_ = locked->last();
}

template <class Work, class Then>
void IncomingTransfer::aside(Work work, Then then) {
    ++tasks_;
    context_.run_in_background(weak_from_this(), std::move(work),
                               [this, then = std::move(then)](auto result) {
                                   --tasks_;
                                   if (stage_ == Stage::ending) return end_when_idle();
                                   then(std::move(result));
                               });
}

void IncomingTransfer::begin(const Term& term) {
    term_ = term;
    wanted_ms_ = context_.now_ms();
    puller_.emplace(context_, client_, EntryPuller::Source{group_, term, largest_answer_bytes(group_)},
                    [this] { on_entries(); });
    const std::string question(1, static_cast<char>(TransferQuestion::position));
    client_.ask({client_.new_channel(), group_, term, question},
                [this](const LeaderState& leader, const std::string&) { begin_lanes(leader); });
}

void IncomingTransfer::begin_lanes(const LeaderState& leader) {
    if (!is_still_wanted()) return end(std::nullopt);
    leader_ = leader;
    puller_->begin(weak_from_this(), leader, file_);
    std::vector<std::vector<ShardId>> shards(group_ == kGroupOfAllShards ? kLanesOfAllShards : 1);
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (group_ == kGroupOfAllShards || shard == group_) shards[shard % shards.size()].push_back(shard);
    for (std::vector<ShardId>& some : shards)
        lanes_.push_back(std::make_unique<Lane>(
            Lane{client_.new_channel(), CopyComparison(context_.copy_of(group_), std::move(some), file_)}));
    for (const auto& lane : lanes_) step_lane(*lane, {});
}

void IncomingTransfer::step_lane(Lane& lane, std::string answer) {
    size_t answer_bytes = largest_answer_bytes(group_);
    const int64_t rate = node_.config.live.transfer_bytes_per_second.load();
    if (!leader_.lacks_majority)
        answer_bytes = std::clamp(static_cast<size_t>(rate / kPacedAnswersPerSecond), kMinPacedAnswerBytes,
                                  answer_bytes);
    aside(
        [this, &lane, answer_bytes, bytes = std::move(answer)]() -> Result<CopyComparison::Step> {
            if (auto room = check_room_for(node_, file_); !room) return fail(room.error());
            return lane.comparison.step(bytes, answer_bytes);
        },
        [this, &lane](Result<CopyComparison::Step> step) {
            if (!step) return end(step.error());
            context_.groups.counters.transferred_keys.fetch_add(step->keys, std::memory_order_relaxed);
            context_.groups.counters.transferred_bytes.fetch_add(step->bytes, std::memory_order_relaxed);
            if (!step->question.empty()) return ask_for(lane, std::move(step->question));
            ++lanes_done_;
            end_comparing();
        });
}

void IncomingTransfer::ask_for(Lane& lane, std::string question) {
    const bool is_paced =
        !leader_.lacks_majority && question.front() != static_cast<char>(TransferQuestion::leaves);
    client_.ask({lane.channel, group_, term_, std::move(question), is_paced},
                [this, &lane](const LeaderState& leader, std::string answer) {
                    leader_ = {std::max(leader_.last, leader.last), leader.time_ms, leader.lacks_majority};
                    if (leader_.last > puller_->last()) puller_->pull();
                    step_lane(lane, std::move(answer));
                });
}

void IncomingTransfer::on_entries() {
    if (stage_ == Stage::ending) return end_when_idle();
    if (stage_ == Stage::following && tasks_ == 0) return follow_step();
    if (stage_ != Stage::comparing) return;
    if (puller_->error()) return end(puller_->error());
    end_comparing();
}

/// The file is complete once it has every entry whose change a lane may have seen.
void IncomingTransfer::end_comparing() {
    if (lanes_done_ < lanes_.size() || puller_->is_writing()) return;
    if (puller_->last() < leader_.last) return puller_->pull();
    lanes_.clear();
    lanes_done_ = 0;
    make_applier({generation_, {term_, puller_->last()}, puller_->time_ms()});
    puller_->write_to(tail_);
    stage_ = Stage::syncing;
    if (!file_.is_small()) return sync_files();
    puller_->stop();
    apply_at_once();
}

void IncomingTransfer::make_applier(const RedoTarget& target) {
    applier_.emplace(*node_.store, *node_.cluster, node_.watches, group_, target);
}

/// The file holds only the difference, so the copy that it differs from has to be durable too.
void IncomingTransfer::sync_files() {
    is_durable_ = node_.store->log_enabled();
    if (!is_durable_) return seal();
    aside(
        [this]() -> Result<bool> {
            if (!sync_whole_log(*node_.store)) return false;
            if (auto prepared = file_.prepare(applier_->target()); !prepared) return fail(prepared.error());
            return true;
        },
        [this](const Result<bool>& is_synced) {
            if (!is_synced) return end(is_synced.error());
            if (*is_synced) return seal();
            retry_ = &IncomingTransfer::sync_files;
        });
}

bool IncomingTransfer::is_still_wanted() {
    const SharedGroup::Locked group = context_.groups[group_].lock();
    const std::optional<Term> wanted = group->wanted_transfer();
    if (wanted) wanted_ms_ = context_.now_ms();
    return wanted.value_or(term_) == term_ && context_.now_ms() - wanted_ms_ < kUnwantedTransferMs &&
           group->generation() == generation_ && group->last() == base_ &&
           context_.ring().epoch() == term_.epoch;
}

/// Returns false if the transfer has ended instead.
bool IncomingTransfer::begin_seal() {
    if (!is_still_wanted() || !context_.groups[group_].lock()->begin_seal(term_)) {
        end(std::nullopt);
        return false;
    }
    stage_ = Stage::sealing;
    return true;
}

void IncomingTransfer::apply_at_once() {
    if (node_.log_is_failing() || node_.log_growth(1) == Log::Growth::waits ||
        (node_.store->log_enabled() && !node_.store->log().has_room())) {
        retry_ = &IncomingTransfer::apply_at_once;
        return;
    }
    if (!begin_seal()) return;
    aside(
        [this, now_ms = context_.worker.now_ms] {
            return applier_->apply_at_once(file_, !node_.log_refuses_data(), now_ms);
        },
        [this](const Result<void>& applied) {
            if (!applied && applied.error().kind == ErrorKind::corrupt) return give_up(applied.error());
            if (!applied) return end(applied.error());
            note_position();
            finish();
        });
}

void IncomingTransfer::seal() {
    if (stage_ == Stage::syncing && !begin_seal()) return;
    aside(
        [this, now_ms = context_.worker.now_ms]() -> Result<void> {
            if (is_durable_) return file_.seal();
            applier_->mark_incomplete(now_ms);  // the log may be switched on meanwhile
            return {};
        },
        [this](const Result<void>& sealed) {
            // After an error the next start may find the file, so there is no way back.
            if (!sealed && ++failed_steps_ > kMaxFailedRedoSteps) return give_up(sealed.error());
            if (!sealed) {
                retry_ = &IncomingTransfer::seal;
                return;
            }
            note_position();
            stage_ = Stage::applying;
            apply_step();
        });
}

void IncomingTransfer::resume() {
    is_resumed_ = true;
    Result<RedoTarget> target = file_.open_sealed();
    if (!target && target.error().kind != ErrorKind::corrupt) target = file_.open_sealed();
    if (!target) return give_up(target.error());
    term_ = target->position.term;
    // The position is logged last. If the store has it, the file was applied and only its removal was lost.
    if (target->generation != generation_ || target->position <= base_ || is_outdated())
        return end(std::nullopt);
    is_durable_ = true;
    make_applier(*target);
    note_position();
    stage_ = Stage::applying;
    retry_ = &IncomingTransfer::apply_step;
}

/// The ring has begun its groups again since the term, with equal copies.
bool IncomingTransfer::is_outdated() const {
    const RingState& ring = context_.ring().state();
    return !is_in_use(ring, group_) || term_.epoch < ring.groups_since;
}

void IncomingTransfer::note_position() {
    SharedGroup& shared = context_.groups[group_];
    const SharedGroup::Locked group = shared.lock();
    group->sealed(applier_->target().position);
    shared.time_ms.store(std::max(shared.time_ms.load(), applier_->target().time_ms));
    context_.driver.touch(group_);
}

bool IncomingTransfer::may_apply(void (IncomingTransfer::*step)()) {
    if (is_outdated()) {
        end(std::nullopt);
        return false;
    }
    if (context_.worker.is_above_maxmemory()) (void)context_.worker.make_room();
    if (node_.log_takes_more()) return true;
    if (node_.maintenance_wanted) node_.maintenance_wanted();
    retry_ = step;
    return false;
}

void IncomingTransfer::apply_step() {
    if (!may_apply(&IncomingTransfer::apply_step)) return;
    aside(
        [this, now_ms = context_.worker.now_ms] {
            Result<bool> is_done = applier_->step(file_, now_ms);
            if (node_.store->log_enabled()) node_.store->log().flush();
            return is_done;
        },
        [this](const Result<bool>& is_done) {
            if (is_done) {
                failed_steps_ = 0;
                return *is_done ? settle() : apply_step();
            }
            if (is_done.error().kind == ErrorKind::corrupt || ++failed_steps_ > kMaxFailedRedoSteps)
                return give_up(is_done.error());
            retry_ = &IncomingTransfer::apply_step;
        });
}

void IncomingTransfer::settle() {
    stage_ = Stage::settling;
    // If the log was switched off meanwhile, it may hold a part of the file, and the next start needs the
    // rest.
    keeps_file_ = is_durable_ && !node_.store->log_enabled();
    aside(
        [this]() -> Result<void> {
            if (auto synced = sync_whole_log(*node_.store); !synced) return synced;
            if (!keeps_file_) (void)file_.remove();
            return {};
        },
        [this](const Result<void>& synced) {
            if (!synced) {
                retry_ = &IncomingTransfer::settle;
                return;
            }
            stage_ = Stage::following;
            follow_step();
        });
}

void IncomingTransfer::follow_step() {
    retry_ = nullptr;
    const uint64_t left_bytes = tail_.end() - applier_->tail_offset();
    if (puller_ && left_bytes <= kLastTailBytes) puller_->stop();
    if (left_bytes == 0 && puller_ && puller_->is_writing()) return;
    if (left_bytes == 0) return finish();
    // A later leader may lack the entries of the tail, and waits for this node.
    if (context_.groups[group_].lock()->leadership().term > term_) return finish();
    if (!may_apply(&IncomingTransfer::follow_step)) return;
    aside(
        [this, now_ms = context_.worker.now_ms] {
            Result<void> applied = applier_->step_tail(tail_, now_ms);
            if (node_.store->log_enabled()) node_.store->log().flush();
            return applied;
        },
        [this](const Result<void>& applied) {
            if (!applied)
                return applied.error().kind == ErrorKind::corrupt ? give_up(applied.error()) : finish();
            note_position();
            follow_step();
        });
}

void IncomingTransfer::finish() {
    context_.groups.counters.transfers.fetch_add(1, std::memory_order_relaxed);
    end(std::nullopt);
}

void IncomingTransfer::give_up(const Error& error) {
    context_.groups[group_].lock()->give_up_copy();
    end(error);
}

void IncomingTransfer::on_wanted(const Term& term) {
    if (stage_ < Stage::sealing && term != term_) return end(std::nullopt);
    if (puller_) puller_->pull();  // the leader may have announced a commit
}

void IncomingTransfer::on_timer() {
    if (stage_ < Stage::sealing && !is_still_wanted()) return end(std::nullopt);
    if (puller_) puller_->pull();
    if (retry_ != nullptr) (this->*std::exchange(retry_, nullptr))();
}

void IncomingTransfer::end(std::optional<Error> error) {
    if (stage_ >= Stage::sealing) context_.groups[group_].lock()->finish_transfer(applier_->lsn());
    context_.driver.touch(group_);
    stage_ = Stage::ending;
    error_ = std::move(error);
    retry_ = nullptr;
    client_.cancel(group_);
    if (puller_) puller_->stop();
    end_when_idle();
}

void IncomingTransfer::end_when_idle() {
    if (tasks_ != 0 || (puller_ && puller_->is_writing()) || is_removing_) return;
    // If the copy was given up half replaced, a start needs either the new generation or the file.
    const uint32_t generation = context_.groups[group_].lock()->generation();
    if (generation != generation_ && !context_.is_stored(group_, generation)) {
        retry_ = &IncomingTransfer::end_when_idle;
        return;
    }
    is_removing_ = true;
    if (applier_) applier_->free_unnamed_pages();
    context_.run_in_background(
        weak_from_this(),
        [this] {
            // The position that makes a file obsolete may not be synced yet. The next start removes what
            // stays.
            if (!keeps_file_ && (!is_resumed_ || sync_whole_log(*node_.store))) (void)file_.remove();
            return tail_.remove();
        },
        [this](const Result<void>&) { on_end_(error_); });
}

}  // namespace torc
