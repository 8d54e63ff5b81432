#include "engine/format/hint_merge.h"

#include <algorithm>
#include <span>

namespace torc {
namespace {

using format::HintEntry;

constexpr size_t kMaxBufferBytes = 1 << 20;

/// The next entry of one input. `rank` decides nearly all comparisons without touching the entry.
struct Head {
    uint64_t rank = 0;
    const HintEntry* at = nullptr;
    const HintEntry* end = nullptr;
    uint32_t input = 0;
    HintReader* reader = nullptr;

    void update_rank() { rank = (static_cast<uint64_t>(at->slot) << 48) | (at->hash >> 16); }
};

bool head_less(const Head& a, const Head& b) {
    return a.rank != b.rank ? a.rank < b.rank : hint_less(*a.at, *b.at);
}

/// Restores the heap after its top changed.
void sift_down(std::vector<Head>& heap) {
    const Head moved = heap.front();
    size_t hole = 0;
    for (;;) {
        size_t child = 2 * hole + 1;
        if (child >= heap.size()) break;
        if (child + 1 < heap.size() && head_less(heap[child + 1], heap[child])) ++child;
        if (!head_less(heap[child], moved)) break;
        heap[hole] = heap[child];
        hole = child;
    }
    heap[hole] = moved;
}

Result<bool> refill(Head& head) {
    if (head.reader == nullptr) return false;
    const auto entries = head.reader->next();
    if (!entries) return fail(entries.error());
    if (entries->empty()) return false;
    head.at = entries->data();
    head.end = head.at + entries->size();
    return true;
}

bool same_key(const HintEntry& a, const HintEntry& b) {
    return a.hash == b.hash && a.hash2 == b.hash2 && a.slot == b.slot && a.db == b.db;
}

bool is_damaged(const HintEntry& entry) {
    return (entry.flags & format::kHintDamagedValue) != 0;
}

/// Takes the entries in the order of the merge, and passes on those that count when a key's last has come.
class NewestOfKey {
  public:
    NewestOfKey(const std::function<void(const HintEntry&, size_t)>& on_newest,
                const std::function<void(std::span<const MergedHint>)>& on_deltas)
        : on_newest_(on_newest), on_deltas_(on_deltas) {}

    void add(const HintEntry& entry, size_t input) {
        if (have_ && !same_key(newest_.entry, entry)) end_key();
        const HintEntry& newest = newest_.entry;
        if (is_delta_hint(entry)) {
            if (have_ && entry.lsn <= newest.lsn) return;
            if (have_ && chain_.empty()) chain_.push_back(newest_);
            chain_.push_back({entry, input});
        } else {
            if (have_ && entry.lsn == newest.lsn && !is_damaged(newest) && chain_.empty()) return;
            chain_.clear();
        }
        newest_ = {entry, input};
        have_ = true;
    }

    void end_key() {
        if (!chain_.empty())
            on_deltas_(chain_);
        else if (have_)
            on_newest_(newest_.entry, newest_.input);
        chain_.clear();
        have_ = false;
    }

  private:
    const std::function<void(const HintEntry&, size_t)>& on_newest_;
    const std::function<void(std::span<const MergedHint>)>& on_deltas_;
    MergedHint newest_{};
    std::vector<MergedHint> chain_;  // empty unless the newest entry is a delta
    bool have_ = false;
};

}  // namespace

Result<void> merge_hints(std::vector<HintInput>& inputs, size_t buffer_bytes,
                         const std::function<void(const HintEntry&, size_t)>& on_newest,
                         const std::function<void(std::span<const MergedHint>)>& on_deltas) {
    const size_t share = std::min(kMaxBufferBytes, buffer_bytes / std::max<size_t>(1, inputs.size()));
    std::vector<std::unique_ptr<HintReader>> readers(inputs.size());
    std::vector<Head> heap;
    for (size_t i = 0; i < inputs.size(); ++i) {
        Head head;
        head.input = static_cast<uint32_t>(i);
        if (inputs[i].file) {
            readers[i] = std::make_unique<HintReader>(*inputs[i].file, share);
            head.reader = readers[i].get();
            const auto more = refill(head);
            if (!more) return fail(more.error());
            if (!*more) continue;
        } else {
            if (inputs[i].memory.empty()) continue;
            head.at = inputs[i].memory.data();
            head.end = head.at + inputs[i].memory.size();
        }
        head.update_rank();
        heap.push_back(head);
    }
    // A sorted array is a heap.
    std::sort(heap.begin(), heap.end(), head_less);

    NewestOfKey newest(on_newest, on_deltas);
    while (!heap.empty()) {
        Head& top = heap.front();
        const HintEntry& entry = *top.at;
        if (entry.slot == kNoSlot) break;  // all that follow, in every input, have no key
        newest.add(entry, top.input);
        if (++top.at == top.end) {
            const auto more = refill(top);
            if (!more) return fail(more.error());
            if (!*more) {
                top = heap.back();
                heap.pop_back();
                if (heap.empty()) break;
            }
        }
        heap.front().update_rank();
        sift_down(heap);
    }
    newest.end_key();
    return {};
}

}  // namespace torc
