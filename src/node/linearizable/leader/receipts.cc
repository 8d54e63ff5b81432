#include "node/linearizable/leader/receipts.h"

#include <algorithm>
#include <utility>

#include "base/bytes/coding.h"
#include "keyspace/entries/entry_format.h"

namespace torc {
namespace {

constexpr size_t kStreamNameBytes = 16;
constexpr size_t kReceiptHeadBytes = 12;
constexpr std::string_view kReplyWasNotKept =
    "-INDOUBT write was applied, but its reply was too large to be kept over a failover\r\n";

void store_receipt_head(char* to, uint64_t number, std::string_view reply) {
    store_le(to, number);
    store_le(to + 8, static_cast<uint32_t>(reply.size()));
}

ReceiptReader receipts_of_entry(const Group::Entry& entry) {
    return ReceiptReader(parse_entry(entry.payload).value_or(EntryPayload{}).receipts);
}

}  // namespace

void ReceiptWriter::add(uint64_t number, std::string_view reply) {
    if (earlier_.size() + kReceiptHeadBytes + reply.size() > kMaxEarlierBytes) {
        earlier_.clear();
        dropped_end_ = number + 1;
        return;
    }
    store_receipt_head(earlier_.prepare(kReceiptHeadBytes), number, reply);
    earlier_.commit(kReceiptHeadBytes);
    earlier_.append(reply);
}

void ReceiptWriter::drop_below(uint64_t number) {
    received_ = std::max(received_, number);
    while (!earlier_.empty() && load_le<uint64_t>(earlier_.data()) < number)
        earlier_.consume(kReceiptHeadBytes + load_le<uint32_t>(earlier_.data() + 8));
}

void ReceiptWriter::take(const StreamName& stream, uint64_t number, std::string_view reply,
                         std::string& into) {
    if (reply.size() > kMaxReplyBytes) reply = kReplyWasNotKept;
    into.resize(kStreamNameBytes + earlier_.size() + kReceiptHeadBytes + reply.size());
    store_le(into.data(), stream.actor);
    store_le(into.data() + 8, stream.serial);
    char* const own = std::ranges::copy(earlier_.view(), into.data() + kStreamNameBytes).out;
    store_receipt_head(own, number, reply);
    std::ranges::copy(reply, own + kReceiptHeadBytes);
    earlier_.clear();
}

ReceiptReader::ReceiptReader(std::string_view receipts) {
    if (receipts.size() < kStreamNameBytes) return;
    stream_ = {load_le<uint64_t>(receipts.data()), load_le<uint64_t>(receipts.data() + 8)};
    rest_ = receipts.substr(kStreamNameBytes);
}

std::optional<ReceiptReader::Receipt> ReceiptReader::next() {
    if (rest_.size() < kReceiptHeadBytes) return std::nullopt;
    const size_t bytes = load_le<uint32_t>(rest_.data() + 8);
    if (bytes > rest_.size() - kReceiptHeadBytes) return std::nullopt;
    const Receipt receipt{load_le<uint64_t>(rest_.data()), rest_.substr(kReceiptHeadBytes, bytes)};
    rest_.remove_prefix(kReceiptHeadBytes + bytes);
    return receipt;
}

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
