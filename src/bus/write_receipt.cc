#include "bus/write_receipt.h"

#include "base/bytes/byte_writer.h"
#include "base/bytes/coding.h"
#include "cluster/wire/wire.h"

namespace torc {

void append_write_receipt(std::string& bytes, const WriteReceipt& receipt) {
    constexpr size_t kFixedBytes = 4 * sizeof(uint64_t) + 1;
    ByteWriter to(bytes, kFixedBytes + receipt.reply.size());
    to.fixed(receipt.origin);
    to.fixed(receipt.op);
    to.fixed(receipt.stamp);
    to.fixed(receipt.actor);
    to.fixed(static_cast<uint8_t>(receipt.level));
    to.bytes(receipt.reply);
}

std::optional<WriteReceipt> decode_write_receipt(std::string_view bytes) {
    WireReader reader(bytes);
    WriteReceipt receipt;
    receipt.origin = reader.u64();
    receipt.op = reader.u64();
    receipt.stamp = reader.u64();
    receipt.actor = reader.u64();
    const uint8_t level = reader.u8();
    if (!reader.ok() || level >= kConsistencyNames.size() || reader.left() == 0) return std::nullopt;
    receipt.level = static_cast<Consistency>(level);
    receipt.reply = reader.rest();
    return receipt;
}

std::string encode_write_author(const WriteAuthor& author) {
    std::string bytes;
    append_le<uint64_t>(bytes, author.node);
    append_le<uint64_t>(bytes, author.actor);
    append_le<uint64_t>(bytes, author.incarnation);
    return bytes;
}

std::optional<WriteAuthor> decode_write_author(std::string_view bytes) {
    WireReader reader(bytes);
    return reader.finish(
        WriteAuthor{.node = reader.u64(), .actor = reader.u64(), .incarnation = reader.u64()});
}

}  // namespace torc
