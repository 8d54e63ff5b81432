#include "search/aggregate/cursor_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "search/aggregate/result_rows.h"

namespace torc {
namespace {

// An id is a random number above the node's tag. JavaScript's numbers hold 53 bits.
constexpr unsigned kCursorTagBits = 20;
constexpr uint64_t kCursorNumbers = uint64_t{1} << (53 - kCursorTagBits);

void write_cursor_reply(ReplyWriter& reply, const aggregate::ResultRows& rows, size_t first, size_t count,
                        uint64_t id) {
    reply.array(2);
    rows.write(reply, first, count);
    reply.integer(static_cast<int64_t>(id));
}

std::unexpected<Error> cursor_not_found(uint64_t id) {
    return fail(ErrorKind::not_found, fmt::format("Cursor not found, id: {}", id));
}

}  // namespace

CursorTable::CursorTable(uint32_t node_tag, uint64_t random_seed) : node_tag_(node_tag), rng_(random_seed) {}
CursorTable::~CursorTable() = default;

uint32_t CursorTable::node_tag_of(uint64_t id) {
    return static_cast<uint32_t>(id % (uint64_t{1} << kCursorTagBits));
}

void CursorTable::fit_to_memory(uint64_t limit_bytes) {
    constexpr uint64_t kMinBytes = 16 << 20;
    max_bytes_ = limit_bytes == 0 ? kMaxBytes : std::clamp(limit_bytes / 8, kMinBytes, kMaxBytes);
}

CursorTable::Options CursorTable::Options::or_defaults() const {
    return {count == 0 ? kDefaultCount : count, idle_ms == 0 ? kMaxIdleMs : std::min(idle_ms, kMaxIdleMs)};
}

uint64_t CursorTable::Cursor::bytes() const {
    uint64_t sum = rows->bytes();
    if (words != nullptr)
        for (const std::string& word : *words) sum += sizeof(std::string) + word.size();
    return sum;
}

Result<void> CursorTable::open(std::string_view index, aggregate::ResultRows rows, Options options,
                               int64_t now_ms, ReplyWriter& reply) {
    options = options.or_defaults();
    if (rows.size() <= options.count) {
        write_cursor_reply(reply, rows, 0, rows.size(), 0);
        return {};
    }
    rows.shrink_to_fit();
    Cursor cursor{.index = std::string(index),
                  .rows = std::make_shared<const aggregate::ResultRows>(std::move(rows)),
                  .options = options,
                  .next_row = options.count};
    const auto id = keep(0, cursor, now_ms);
    if (!id) return fail(id.error());
    write_cursor_reply(reply, *cursor.rows, 0, options.count, **id);
    return {};
}

Result<void> CursorTable::check_room(uint64_t more_bytes) const {
    if (bytes() + more_bytes <= max_bytes_) return {};
    return fail(ErrorKind::refused,
                fmt::format("ERR The rows of this node's cursors would exceed {} MiB", max_bytes_ >> 20));
}

Result<uint64_t> CursorTable::insert(Cursor cursor) {
    if (cursors_.size() >= kMaxCursors)
        return fail(ErrorKind::refused, fmt::format("ERR Too many cursors: a node keeps {}", kMaxCursors));
    if (auto fits = check_room(cursor.bytes()); !fits) return fail(fits.error());
    uint64_t id = 0;
    while (id == 0 || cursors_.contains(id)) id = rng_.below(kCursorNumbers) << kCursorTagBits | node_tag_;
    bytes_ += cursor.bytes();
    ++size_;
    cursors_.emplace(id, std::move(cursor));
    return id;
}

Result<std::optional<uint64_t>> CursorTable::keep(uint64_t id, Cursor& cursor, int64_t now_ms) {
    const bool has_ended = cursor.next_row == cursor.rows->size();
    cursor.used_at_ms = now_ms;
    if (id == 0 && has_ended) return 0;
    if (id == 0) erase_idle(now_ms);
    const std::lock_guard lock(mutex_);
    if (id == 0) return insert(cursor);
    const auto place = cursors_.find(id);
    if (place == cursors_.end()) return cursor_not_found(id);
    Cursor& kept = place->second;
    if (kept.reads != cursor.reads) {
        const Options options = cursor.options;
        cursor = kept;
        cursor.options = options;
        return std::nullopt;
    }
    if (has_ended) {
        remove(place);
        return 0;
    }
    if (cursor.bytes() > kept.bytes())
        if (auto fits = check_room(cursor.bytes() - kept.bytes()); !fits) return fail(fits.error());
    bytes_ += cursor.bytes() - kept.bytes();
    kept = cursor;
    ++kept.reads;
    return id;
}

Result<std::optional<CursorTable::Cursor>> CursorTable::read(const Handle& cursor,
                                                             std::optional<uint64_t> count, int64_t now_ms,
                                                             ReplyWriter& reply) {
    std::unique_lock lock(mutex_);
    const auto place = find(cursor);
    if (place == cursors_.end() || place->second.is_idle(now_ms)) {
        if (place != cursors_.end()) remove(place);
        return cursor_not_found(cursor.id);
    }
    Cursor& found = place->second;
    if (count && *count != 0) found.options.count = *count;
    found.used_at_ms = now_ms;
    if (found.words != nullptr) {
        constexpr int64_t kLongestReadMs = 60'000;
        Cursor reading = found;
        found.used_at_ms += kLongestReadMs;  // it isn't idle until keep()
        return reading;
    }
    const auto rows = found.rows;
    const size_t first = found.next_row;
    const size_t taken = std::min<uint64_t>(found.options.count, rows->size() - first);
    found.next_row += taken;
    const bool is_last = found.next_row == rows->size();
    if (is_last) remove(place);
    lock.unlock();
    write_cursor_reply(reply, *rows, first, taken, is_last ? 0 : cursor.id);
    return std::nullopt;
}

Result<void> CursorTable::erase(const Handle& cursor) {
    const std::lock_guard lock(mutex_);
    const auto place = find(cursor);
    if (place == cursors_.end()) return fail(ErrorKind::not_found, "Cursor does not exist");
    remove(place);
    return {};
}

void CursorTable::erase_all_of(std::string_view index) {
    const std::lock_guard lock(mutex_);
    for (auto place = cursors_.begin(); place != cursors_.end();)
        place = place->second.index == index ? remove(place) : std::next(place);
}

void CursorTable::erase_idle(int64_t now_ms) {
    const std::lock_guard lock(mutex_);
    for (auto place = cursors_.begin(); place != cursors_.end();)
        place = place->second.is_idle(now_ms) ? remove(place) : std::next(place);
}

CursorTable::Cursors::iterator CursorTable::find(const Handle& cursor) {
    const auto place = cursors_.find(cursor.id);
    if (place == cursors_.end()) return place;
    return place->second.index == cursor.index ? place : cursors_.end();
}

CursorTable::Cursors::iterator CursorTable::remove(Cursors::iterator place) {
    bytes_ -= place->second.bytes();
    --size_;
    return cursors_.erase(place);
}

}  // namespace torc
