#include "node/linearizable/leader/receipt_index.h"

#include <algorithm>
#include <utility>

#include "keyspace/entries/entry_format.h"
#include "node/linearizable/leader/receipts.h"

namespace torc {
namespace {

ReceiptReader receipts_of_entry(const Group::Entry& entry) {
    return ReceiptReader(parse_entry(entry.payload).value_or(EntryPayload{}).receipts);
}

}  // namespace

/// Makes the index cover all entries after `since`. Returns false if the backlog doesn't reach back so far.
bool ReceiptIndex::extend(Index& index, const Group& group, uint64_t since) {
    const auto scan = [&](uint64_t after, uint64_t last) {
        return after >= last || group.read_backlog(after, [&](const Group::Entry& entry) {
            const StreamName stream = receipts_of_entry(entry).stream();
            if (stream.actor != 0) index.entries[stream].push_back(entry.position.number);
            return entry.position.number < last;
        });
    };
    const uint64_t last = group.last().number;
    if (since > index.last || !scan(index.last, last)) {
        index.entries.clear();
        index.after = last;
    }
    index.last = last;
    if (!scan(since, index.after)) return false;
    index.after = std::min(index.after, since);
    return true;
}

std::optional<ReceiptIndex::ByNumber> ReceiptIndex::find(const AttemptBegin& attempt) {
    const SharedGroup::Locked group = table_[attempt.group].lock();
    Index& index = indexes_[attempt.group];
    if (index.term != attempt.term) index = {attempt.term, group->last().number, group->last().number, {}};
    index.was_used = true;
    if (!extend(index, *group, attempt.since)) return std::nullopt;
    ByNumber found;
    const auto numbers = index.entries.find(attempt.stream);
    if (numbers == index.entries.end()) return found;
    for (const uint64_t number : numbers->second) {
        const auto copy_receipts = [&](const Group::Entry& entry) {
            ReceiptReader receipts = receipts_of_entry(entry);
            while (const auto receipt = receipts.next())
                found[receipt->number] = {number, std::string(receipt->reply)};
            return false;
        };
        if (number > attempt.since && !group->read_backlog(number - 1, copy_receipts)) return std::nullopt;
    }
    return found;
}

void ReceiptIndex::on_timer() {
    for (auto index = indexes_.begin(); index != indexes_.end();)
        index = std::exchange(index->second.was_used, false) ? std::next(index) : indexes_.erase(index);
}

}  // namespace torc
