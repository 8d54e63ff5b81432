#include "node/linearizable/state_transfer/redo_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr std::string_view kRedoMagic = "TORCREDO";
constexpr uint16_t kRedoVersion = 1;
constexpr std::string_view kRedoPrefix = "cluster-redo-";
constexpr size_t kRedoRecordHeadBytes = 13;

std::string redo_path(const std::string& directory, GroupId group, std::string_view suffix = {}) {
    return fmt::format("{}/{}{}{}", directory, kRedoPrefix, group, suffix);
}

/// A record is valid only with its kind and at its offset.
uint32_t redo_checksum(std::string_view body, uint8_t kind, uint64_t offset) {
    return checksum32(body, offset << 8 | kind);
}

std::string redo_header(GroupId group, const RedoTarget& target, uint64_t length) {
    std::string header(kRedoMagic);
    append_le(header, kRedoVersion);
    append_le(header, group);
    append_le(header, target.generation);
    const Term& term = target.position.term;
    for (const uint64_t number : {term.epoch, term.round, uint64_t{term.node}, target.position.number,
                                  static_cast<uint64_t>(target.time_ms), length})
        append_le(header, number);
    append_le(header, checksum32(header));
    TORC_CHECK(header.size() == RedoFile::kBegin);
    return header;
}

}  // namespace

RedoFile::RedoFile(Disk& disk, std::string directory, GroupId group, Use use, size_t memory_bytes)
    : disk_(disk),
      directory_(std::move(directory)),
      group_(group),
      memory_bytes_(memory_bytes),
      path_(redo_path(directory_, group, use == Use::redo ? ".part" : ".tail")) {}

Result<std::vector<GroupId>> RedoFile::find_sealed(Disk& disk, const std::string& directory) {
    const auto names = disk.list(directory);
    if (!names) return fail(names.error());
    std::vector<GroupId> groups;
    for (const std::string& name : *names) {
        if (!name.starts_with(kRedoPrefix)) continue;
        GroupId group = 0;
        const char* const end = name.data() + name.size();
        const auto [rest, error] = std::from_chars(name.data() + kRedoPrefix.size(), end, group);
        if (error != std::errc() || group >= kGroups) continue;
        const std::string_view suffix(rest, end);
        if (suffix.empty()) groups.push_back(group);
        // A file that stays does no harm, and the group's next transfer replaces it.
        if (suffix == ".part" || suffix == ".tail") (void)disk.remove(redo_path(directory, group, suffix));
    }
    std::ranges::sort(groups);
    return groups;
}

Result<RedoTarget> RedoFile::open_sealed() {
    const std::lock_guard guard(mutex_);
    path_ = redo_path(directory_, group_);
    auto opened = disk_.open(path_, false);
    if (!opened) return fail(opened.error());
    file_ = std::move(*opened);
    const auto size = file_->size();
    if (!size) return fail(size.error());
    end_ = written_ = *size;
    is_small_ = false;
    std::string header(kBegin, '\0');
    if (auto got = read_bytes(0, header); !got) return fail(got.error());
    ByteReader from(header);
    from.bytes(kRedoMagic.size() + sizeof kRedoVersion + sizeof group_);
    RedoTarget target;
    target.generation = from.fixed<uint32_t>();
    target.position.term.epoch = from.fixed<uint64_t>();
    target.position.term.round = from.fixed<uint64_t>();
    target.position.term.node = from.fixed<uint64_t>();
    target.position.number = from.fixed<uint64_t>();
    target.time_ms = static_cast<int64_t>(from.fixed<uint64_t>());
    if (header != redo_header(group_, target, written_))
        return fail(ErrorKind::corrupt, path_ + ": its header is damaged, or its end is missing");
    return target;
}

Result<void> RedoFile::append(RedoRecord::Kind kind, std::string_view body) {
    const std::lock_guard guard(mutex_);
    const uint64_t offset = end_;
    append_le(buffer_, std::to_underlying(kind));
    append_le<uint64_t>(buffer_, body.size());
    append_le(buffer_, redo_checksum(body, std::to_underlying(kind), offset));
    buffer_ += body;
    end_ = written_ + buffer_.size();
    if (kind != RedoRecord::Kind::cells && kind != RedoRecord::Kind::entries) is_small_ = false;
    return buffer_.size() > memory_bytes_ ? write_buffer() : Result<void>();
}

Result<void> RedoFile::write_buffer() {
    is_small_ = false;
    if (file_ == nullptr) {
        if (disk_.exists(path_)) (void)disk_.remove(path_);
        auto created = disk_.create(path_);
        if (!created) return fail(created.error());
        file_ = std::move(*created);
    }
    if (buffer_.empty()) return {};
    if (auto done = file_->write_at(written_, std::array{std::string_view(buffer_)}); !done) return done;
    written_ += buffer_.size();
    std::string().swap(buffer_);
    return {};
}

/// A record is either in the file or in the buffer, never in both.
Result<void> RedoFile::read_bytes(uint64_t offset, std::string& into) const {
    if (into.empty()) return {};
    Result<size_t> count = 0;
    if (offset < written_)
        count = file_->read_at(offset, into);
    else if (offset - written_ < buffer_.size())
        count = buffer_.copy(into.data(), into.size(), offset - written_);
    if (!count) return fail(count.error());
    if (*count != into.size()) return fail(ErrorKind::corrupt, path_ + ": its end is missing");
    return {};
}

Result<RedoRecord> RedoFile::read(uint64_t& offset) const {
    const std::lock_guard guard(mutex_);
    const auto damaged = [&] {
        return fail(ErrorKind::corrupt, fmt::format("{}: the record at {} is damaged", path_, offset));
    };
    std::string head(kRedoRecordHeadBytes, '\0');
    if (auto got = read_bytes(offset, head); !got) return fail(got.error());
    ByteReader from(head);
    const auto kind = from.fixed<uint8_t>();
    const auto length = from.fixed<uint64_t>();
    if (length > end_ - offset - head.size()) return damaged();
    RedoRecord record{static_cast<RedoRecord::Kind>(kind), std::string(length, '\0')};
    if (auto got = read_bytes(offset + head.size(), record.body); !got) return fail(got.error());
    if (from.fixed<uint32_t>() != redo_checksum(record.body, kind, offset)) return damaged();
    offset += head.size() + length;
    return record;
}

Result<void> RedoFile::prepare(const RedoTarget& target) {
    const std::lock_guard guard(mutex_);
    if (auto done = write_buffer(); !done) return done;
    const std::string header = redo_header(group_, target, written_);
    if (auto done = file_->write_at(0, std::array{std::string_view(header)}); !done) return done;
    return file_->sync();
}

Result<void> RedoFile::seal() {
    const std::lock_guard guard(mutex_);
    if (const std::string sealed = redo_path(directory_, group_); path_ != sealed) {
        if (auto renamed = disk_.rename(path_, sealed); !renamed) return renamed;
        path_ = sealed;
    }
    return disk_.sync_directory(directory_);
}

Result<void> RedoFile::remove() {
    const std::lock_guard guard(mutex_);
    if (std::exchange(file_, nullptr) == nullptr) return {};
    end_ = written_ = kBegin;
    buffer_.clear();
    return disk_.remove(path_);
}

}  // namespace torc
