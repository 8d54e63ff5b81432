#include "cluster/wire/wire.h"

#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"

namespace torc {

void WireWriter::u8(uint8_t value) {
    bytes_.push_back(static_cast<char>(value));
}
void WireWriter::u16(uint16_t value) {
    append_le(bytes_, value);
}
void WireWriter::u32(uint32_t value) {
    append_le(bytes_, value);
}
void WireWriter::u64(uint64_t value) {
    append_le(bytes_, value);
}
void WireWriter::i64(int64_t value) {
    append_le(bytes_, value);
}

void WireWriter::varint(uint64_t value) {
    append_varint(bytes_, value);
}

void WireWriter::string(std::string_view bytes) {
    varint(bytes.size());
    raw(bytes);
}

void WireWriter::raw(std::string_view bytes) {
    bytes_.append(bytes);
}

std::string WireWriter::take() {
    return std::exchange(bytes_, {});
}

uint64_t WireReader::varint() {
    return in_.varint();
}

uint64_t WireReader::varint(uint64_t most) {
    const uint64_t value = varint();
    if (value <= most) return value;
    fail();
    return 0;
}

}  // namespace torc
