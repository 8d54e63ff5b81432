#include "tools/table_size.h"

#include "engine/table/table_format.h"
#include "engine/table/table_frame.h"
#include "rdb/payload_codec.h"

namespace torc {
namespace {

std::string plain_value_of(std::string_view payload) {
    constexpr size_t kTrailerBytes = 10;  // version and checksum
    if (payload.size() <= kTrailerBytes) return {};
    const std::string_view value = payload.substr(1, payload.size() - 1 - kTrailerBytes);
    PayloadReader from(value);
    const auto whole = from.string();  // a string, or a collection in one listpack
    return whole && from.at_end() ? *whole : std::string(value);
}

}  // namespace

double table_compression_of(std::span<const SampleKey> keys) {
    TableCompressor compressor;
    std::string block, frames;
    size_t plain_bytes = 0;
    const auto end_block = [&] {
        compressor.append_frame(frames, block, 0, 0);
        plain_bytes += block.size();
        block.clear();
    };
    for (const SampleKey& key : keys) {
        const std::string value = plain_value_of(key.payload);
        // A large collection is stored in pages, which are compressed one by one.
        const size_t piece = key.payload.starts_with('\0') ? value.size() + 1 : kTableBlockBytes;
        for (size_t at = 0; at == 0 || at < value.size(); at += piece) {
            const TableEntry entry{.key = {key.name}, .value = std::string_view(value).substr(at, piece)};
            if (!block.empty() && block.size() + table_entry_size(entry) > kTableBlockBytes) end_block();
            append_table_entry(block, entry);
        }
    }
    if (!block.empty()) end_block();
    return plain_bytes == 0 ? 1 : static_cast<double>(frames.size()) / static_cast<double>(plain_bytes);
}

}  // namespace torc
