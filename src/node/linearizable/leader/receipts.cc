#include "node/linearizable/leader/receipts.h"

#include <algorithm>

#include "base/bytes/coding.h"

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

}  // namespace torc
