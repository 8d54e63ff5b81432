#include "tools/restore/name_spool.h"

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"

namespace torc {

Result<void> NameSpool::add(size_t part, unsigned db, std::string_view name) {
    constexpr size_t kChunkBytes = 16 << 10;
    Part& to = parts_[part];
    if (to.db != db || to.buffer.size() >= kChunkBytes)
        if (auto written = write_buffer(to); !written) return written;
    to.db = db;
    append_text(to.buffer, name);
    return {};
}

Result<void> NameSpool::write_buffer(Part& part) {
    const std::string_view bytes = part.buffer;
    if (bytes.empty()) return {};
    if (auto written = file_->write_at(file_bytes_, {&bytes, 1}); !written) return written;
    part.chunks.push_back({file_bytes_, bytes.size(), part.db});
    file_bytes_ += bytes.size();
    part.buffer.clear();
    return {};
}

Result<void> NameSpool::read(size_t part, const Visit& visit) {
    if (auto written = write_buffer(parts_[part]); !written) return written;
    std::string bytes;
    for (const Chunk& chunk : parts_[part].chunks) {
        bytes.resize(chunk.bytes);
        const auto count = file_->read_at(chunk.offset, bytes);
        if (!count) return fail(count.error());
        std::vector<std::string_view> names;
        ByteReader from(bytes);
        while (from.ok() && !from.at_end()) names.push_back(from.text());
        if (*count != bytes.size() || !from.ok()) return fail(ErrorKind::io, "a scratch file has changed");
        if (auto visited = visit(chunk.db, names); !visited) return visited;
    }
    return {};
}

}  // namespace torc
