#include "engine/log/record_heads.h"

#include <algorithm>
#include <optional>

#include "engine/format/record_codec.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr uint64_t kHeadBytes = 1024;        // read of a record that has no neighbours
constexpr uint64_t kGapBetweenHeads = 8192;  // between two records: read along rather than skipped
constexpr uint64_t kMaxAtOnce = 1ULL << 20;  // bytes of one read

/// Holds nothing if the bytes are no record.
using ParsedHead = Result<std::optional<RecordView>>;

/// The rest of a record whose head or cell didn't fit in what was read at first.
ParsedHead parse_longer(const File& file, uint64_t offset, uint64_t size, uint64_t directory_id,
                        std::string& into) {
    const auto end = file.size();
    if (!end) return fail(end.error());
    if (offset + size > *end) return {};
    into.resize(size);
    const auto count = file.read_at(offset, into);
    if (!count) return fail(count.error());
    if (*count < size) return {};
    return parse_record(into, directory_id);
}

ParsedHead parse_head(const File& file, uint64_t offset, std::string_view bytes, uint64_t directory_id,
                      std::string& longer) {
    if (bytes.size() < sizeof(format::RecordHeader)) return {};
    auto record = parse_record(bytes, directory_id);
    if (const uint64_t head = announced_head_size(bytes.data()); !record && head > bytes.size()) {
        const ParsedHead whole_head = parse_longer(file, offset, head, directory_id, longer);
        if (!whole_head) return fail(whole_head.error());
        record = *whole_head;
    }
    if (record && record->cut && record->type != ValueType::string)
        return parse_longer(file, offset, record->padded_size, directory_id, longer);
    return record;
}

}  // namespace

LogSnapshot::LogSnapshot(SegmentSet& segments, std::span<const LogAddress> addresses) : files_(&segments) {
    for (const LogAddress address : addresses) keep(address);
}

void LogSnapshot::keep(LogAddress address) {
    const Segment* const before = segment_of(address);
    if (before != nullptr && before->start.place() == address.place()) return;
    TableSegment found;
    if (!files_->find_segment(address, found) || found.file == nullptr) return;
    if (before != nullptr && before->start.place() == found.ticket.place) return;  // it takes several places
    segments_.insert(segments_.begin() + (before == nullptr ? 0 : before - segments_.data() + 1),
                     {LogAddress::of(found.ticket.place, 0), found.file});
}

const LogSnapshot::Segment* LogSnapshot::segment_of(LogAddress address) const {
    const auto after = std::ranges::upper_bound(segments_, address.units, {},
                                                [](const Segment& segment) { return segment.start.units; });
    return after == segments_.begin() ? nullptr : &*std::prev(after);
}

Result<void> LogSnapshot::read(std::span<const LogAddress> addresses, const Visit& visit) const {
    Result<void> status;
    std::string bytes, longer;
    for (size_t i = 0; i < addresses.size();) {
        const Segment* const segment = segment_of(addresses[i]);
        if (segment == nullptr) {
            visit(i++, nullptr);
            continue;
        }
        const auto offset_of = [&](size_t at) {
            return (addresses[at].units - segment->start.units) * LogAddress::kUnit;
        };
        const uint64_t begin = offset_of(i);
        uint64_t end = begin + kHeadBytes;
        size_t past = i + 1;
        while (past < addresses.size() && offset_of(past) <= end + kGapBetweenHeads &&
               offset_of(past) + kHeadBytes - begin <= kMaxAtOnce && segment_of(addresses[past]) == segment)
            end = offset_of(past++) + kHeadBytes;
        bytes.resize(end - begin);
        auto count = segment->file->read_at(begin, bytes);
        if (!count && count.error().kind == ErrorKind::not_found) count = 0;  // another program removed it
        if (!count) {
            status = fail(count.error());
            i = past;
            continue;
        }
        const std::string_view there(bytes.data(), *count);
        for (; i < past; ++i) {
            const uint64_t at = std::min<uint64_t>(offset_of(i) - begin, there.size());
            const ParsedHead parsed =
                parse_head(*segment->file, offset_of(i), there.substr(at), files_->directory_id(), longer);
            if (!parsed) {
                status = fail(parsed.error());
                continue;
            }
            const std::optional<RecordView>& record = *parsed;
            if (!record || record->kind != format::RecordKind::put) {
                visit(i, nullptr);
                continue;
            }
            const RecordHead head{record->key,
                                  record->value,
                                  record->expire_at_ms,
                                  static_cast<uint32_t>(record->padded_size),
                                  record->slot,
                                  record->db,
                                  record->type,
                                  record->value_length,
                                  record->value_damaged && !record->cut};
            visit(i, &head);
        }
    }
    return status;
}

}  // namespace torc
