#include "node/linearizable/state_transfer/copy_comparison.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/mutant.h"
#include "bus/bus_message.h"
#include "repl/paged/paged_cell.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

constexpr size_t kShardsPerLeavesQuestion = 64;  // their leaves take 128 KB
constexpr size_t kSlotsPerKeysQuestion = 256;
/// A question names keys for a quarter of its answer's bytes: the names that the answer doesn't reach are
/// sent again.
constexpr size_t kAnswerBytesPerNameByte = 4;

auto malformed_transfer_answer() {
    return fail(ErrorKind::invalid, "the leader's answer is malformed");
}

}  // namespace

CopyComparison::CopyComparison(GroupCopy copy, std::vector<ShardId> shards, RedoFile& file)
    : copy_(std::move(copy)), shards_(std::move(shards)), file_(file) {}

Result<CopyComparison::Step> CopyComparison::step(std::string_view answer, size_t answer_bytes) {
    ByteReader from(answer);
    Result<void> taken;
    if (asked_ == TransferQuestion::leaves) taken = take_leaves(from);
    if (asked_ == TransferQuestion::keys) taken = take_keys(from);
    if (asked_ == TransferQuestion::pages) taken = take_large(answer);
    if (!taken) return fail(taken.error());
    auto question = next_question(answer_bytes);
    if (!question) return fail(question.error());
    if (!question->empty()) asked_ = static_cast<TransferQuestion>(question->front());
    return Step{std::move(*question), std::exchange(keys_, 0), std::exchange(bytes_, 0)};
}

Result<std::string> CopyComparison::next_question(size_t answer_bytes) {
    if (!large_.empty()) return large_.front().question();
    if (!slots_.empty()) return ask_keys(answer_bytes);
    return shards_asked_ < shards_.size() ? ask_leaves() : std::string();
}

std::string CopyComparison::ask_leaves() {
    std::string question(1, static_cast<char>(TransferQuestion::leaves));
    for (size_t i = 0; i < kShardsPerLeavesQuestion && shards_asked_ < shards_.size(); ++i) {
        const ShardId shard = shards_[shards_asked_++];
        const std::lock_guard lock(copy_.store.shard_lock(shard));
        append_le(question, shard);
        append_le(question, copy_.cluster.forest.root(shard));
    }
    return question;
}

Result<void> CopyComparison::take_leaves(ByteReader& from) {
    while (!from.at_end()) {
        const auto shard = from.fixed<ShardId>();
        if (std::ranges::find(shards_, shard) == shards_.end()) return malformed_transfer_answer();
        const std::lock_guard lock(copy_.store.shard_lock(shard));
        for (unsigned i = 0; i < kSlotsPerShard; ++i) {
            Slot slot{slot_in_shard(shard, i)};
            const auto leaves = copy_.cluster.forest.leaves(slot.slot);
            for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
                if (from.fixed<uint64_t>() != leaves[leaf]) slot.leaves |= static_cast<LeafMask>(1u << leaf);
            if (slot.leaves != 0 && !(i == 0 && mutant("transfer-skips-slot")))
                slots_.push_back(std::move(slot));
        }
    }
    if (!from.ok()) return malformed_transfer_answer();
    return {};
}

Result<std::string> CopyComparison::ask_keys(size_t answer_bytes) {
    std::string question(1, static_cast<char>(TransferQuestion::keys));
    append_varint(question, answer_bytes);
    const size_t max_bytes = question.size() + answer_bytes / kAnswerBytesPerNameByte + 1;
    const size_t max_slots = std::min(slots_.size(), kSlotsPerKeysQuestion);
    // Only the last slot of a question can end before its last key.
    for (slots_asked_ = 0; slots_asked_ < max_slots && question.size() < max_bytes; ++slots_asked_) {
        Slot& slot = slots_[slots_asked_];
        if (!slot.keys) {
            auto keys = list_slot_keys(copy_, slot.slot, slot.leaves);
            if (!keys) return fail(keys.error());
            slot.keys = std::move(*keys);
        }
        std::string names;
        auto key = std::ranges::lower_bound(*slot.keys, slot.from, {}, &SlotKey::name);
        for (; key != slot.keys->end() && question.size() + names.size() < max_bytes; ++key) {
            append_text(names, key->name);
            append_le(names, key->digest);
        }
        slot.to = key == slot.keys->end() ? std::string() : key->name;
        append_le(question, slot.slot);
        append_le(question, slot.leaves);
        append_text(question, slot.from);
        append_text(question, slot.to);
        append_text(question, names);
    }
    return question;
}

Result<void> CopyComparison::take_keys(ByteReader& from) {
    const uint64_t slots_done = from.varint();
    const std::string_view resume = from.text();
    ByteReader large(from.text());
    while (!large.at_end())
        large_.emplace_back(CellStore(copy_.store, copy_.cluster), file_, std::string(large.text()));
    if (!from.ok() || !large.ok() || slots_done > slots_asked_ ||
        (slots_done == slots_asked_ && !resume.empty()))
        return malformed_transfer_answer();
    for (uint64_t i = 0; i < slots_done; ++i) {
        if (slots_.front().to.empty())
            slots_.pop_front();
        else
            slots_.front().from = slots_.front().to;
    }
    if (!resume.empty()) slots_.front().from = resume;
    return write_cells(from.bytes(from.left()));
}

Result<void> CopyComparison::write_cells(std::string_view changes) {
    if (changes.empty()) return {};
    std::string_view rest = changes;
    for (; const auto change = next_change(rest); ++keys_)
        if (!change->cell.empty() && (is_paged_cell(change->cell) || !CellView::parse(change->cell)))
            return malformed_transfer_answer();
    if (!rest.empty()) return malformed_transfer_answer();
    bytes_ += changes.size();
    return file_.append(RedoRecord::Kind::cells, changes);
}

Result<void> CopyComparison::take_large(std::string_view answer) {
    if (answer.starts_with(static_cast<char>(PagesAnswer::change))) {
        large_.pop_front();
        return write_cells(answer.substr(1));
    }
    bytes_ += answer.size();
    const auto is_done = large_.front().take(answer);
    if (!is_done) return fail(is_done.error());
    if (!*is_done) return {};
    large_.pop_front();
    ++keys_;
    return {};
}

}  // namespace torc
