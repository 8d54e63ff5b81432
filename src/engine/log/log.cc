// Locks, in this order: sync_mutex and background_mutex (slow work, one thread each), the flushing flag (one
// writer), `lock` (instructions only). No I/O under `lock`.
#include "engine/log/log.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/crash_point.h"
#include "base/io/repeated_warning.h"
#include "base/spin_lock.h"
#include "engine/format/batch_header.h"
#include "engine/format/record_codec.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scan.h"
#include "engine/log/log_buffer.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr size_t kBatchRecordBytes = sizeof(format::RecordHeader);

/// The record that opens a batch, still without LSN.
struct BatchRecord {
    char bytes[kBatchRecordBytes];
    uint64_t pre_hash;
};

BatchRecord make_batch_record(size_t count, size_t bytes_that_follow) {
    TORC_CHECK(bytes_that_follow <= format::kMaxBatchBytes);
    const format::RecordHeader header = format::batch_header(count, bytes_that_follow);
    BatchRecord record;
    std::memcpy(record.bytes, &header, sizeof header);
    record.pre_hash = record_pre_hash(record.bytes);
    return record;
}

/// What of an unsealed segment is to be synced.
struct Unsynced {
    std::shared_ptr<LogSegment> segment;
    std::shared_ptr<File> file;
    uint64_t written = 0;
    uint64_t synced = 0;
    Lsn written_lsn = 0;
};

/// Copies the first `bytes` of a file.
Result<void> copy_file(const File& from, File& to, uint64_t bytes) {
    constexpr uint64_t kBlock = 1 << 20;
    std::string block;
    for (uint64_t at = 0; at < bytes; at += block.size()) {
        block.resize(std::min(kBlock, bytes - at));
        const auto read = from.read_at(at, block);
        if (!read) return fail(read.error());
        if (*read < block.size())
            return fail(ErrorKind::corrupt, "the file is shorter than what was written");
        const std::string_view piece = block;
        if (auto written = to.write_at(at, {&piece, 1}); !written) return written;
    }
    return {};
}

/// After the disk has refused a write: true if its free space doesn't explain that, as with a quota.
bool claims_room(SegmentSet& set) {
    constexpr uint64_t kMoreThanReserveBytes = 8 << 20;
    return set.disk().free_bytes(set.directory()).value_or(UINT64_MAX) > kMoreThanReserveBytes;
}

std::vector<Unsynced> unsynced_segments(SpinLock& lock, const auto& segments) {
    std::vector<Unsynced> unsynced;
    const std::lock_guard guard(lock);
    for (const auto& segment : segments) {
        if (segment->file && (segment->written > segment->synced || segment->suspect))
            unsynced.push_back(
                {segment, segment->file, segment->written, segment->synced, segment->written_lsn});
    }
    return unsynced;
}

/// Writes the segment's written bytes to a new file that takes the old one's name, so that all addresses stay
/// what they are. What was not synced before is verified first.
Result<std::shared_ptr<File>> rewrite(SegmentSet& set, const Unsynced& unsynced) {
    const uint64_t id = unsynced.segment->ticket.id;
    const std::string path = set.segment_path(id);
    auto scan = scan_segment(*unsynced.file, set.directory_id(), set.hash_seed(), unsynced.written,
                             format::SegmentOrigin::log, unsynced.segment->base_lsn);
    if (!scan) return fail(scan.error());
    // Damage that the start found and reported isn't the failed sync's doing.
    const uint64_t known = unsynced.segment->flawed_bytes;
    if (known != 0 && known == flawed_bytes(*scan)) scan->flaws.clear();
    for (const SegmentFlaw& flaw : scan->flaws) {
        // Behind the last whole frame there may be a part of one whose rest is still buffered.
        if (flaw.offset + flaw.size > unsynced.synced && flaw.lsn_before < unsynced.written_lsn)
            return fail(ErrorKind::corrupt, describe(flaw, path) + ": it can't be read back");
    }
    Disk& disk = set.disk();
    const std::string draft = path + ".tmp";
    auto made = create_anew(disk, draft);
    if (!made) return fail(made.error());
    if (auto copied = copy_file(*unsynced.file, **made, unsynced.written); !copied)
        return fail(copied.error());
    if (auto synced = (*made)->sync(); !synced) return fail(synced.error());
    TORC_CRASH_POINT("log.before_exchange");
    if (auto renamed = disk.rename(draft, path); !renamed) return fail(renamed.error());
    TORC_CRASH_POINT("log.after_exchange");
    if (auto synced = disk.sync_directory(set.directory()); !synced) return fail(synced.error());
    return std::shared_ptr<File>(std::move(*made));
}

}  // namespace

struct Log::Core {
    Core(SegmentSet& set, const Clock& time, const Options& wanted)
        : segments(set), clock(time), options(wanted), refusals(clock), unsafe(clock), unsealable(clock) {}

    SegmentSet& segments;
    const Clock& clock;
    const Options options;
    std::function<void()> on_progress;

    SpinLock lock;
    LogBuffer buffer;                                  // behind lock
    std::shared_ptr<LogSegment> active;                // likewise
    std::deque<std::shared_ptr<LogSegment>> unsealed;  // likewise; in LSN order, the active one last
    Lsn marked_lsn = 0;                                // likewise: of the last sync mark
    Lsn rolled_lsn = 0;                                // likewise: later changes get higher LSNs
    uint64_t most_records = UINT64_MAX;                // likewise: a segment with so many is closed

    std::atomic<bool> flushing{false};
    std::vector<std::string_view> pieces;  // the flusher's
    std::atomic<bool> directory_changed{false};

    std::mutex sync_mutex;
    std::mutex background_mutex;
    std::mutex message_mutex;
    std::string message;
    std::mutex growth_mutex;
    GrowthLimit growth_limit;  // behind growth_mutex

    RepeatedWarning refusals;    // of writes
    RepeatedWarning unsafe;      // recovering from a failed sync
    RepeatedWarning unsealable;  // segments

    // ---- with `lock` held
    /// The first LSN of a new millisecond.
    [[gnu::cold, gnu::noinline]] Lsn dated(Lsn next, int64_t now_ms) const {
        return std::max(next, static_cast<Lsn>(std::min(now_ms, clock.max_log_ms())) << 16);
    }
    void open_segment(Lsn base_lsn, uint64_t frame_bytes);
    void roll(Lsn last_lsn, uint64_t frame_bytes);
    /// Puts the header in front of the first frame of a segment.
    void begin_segment();

    /// The segment's file, made when it isn't there yet. Only by the flusher.
    Result<std::shared_ptr<File>> file_of(LogSegment& segment);
    [[gnu::noinline]] void add_spare_chunk() {
        LogBuffer::Memory chunk = LogBuffer::map_chunk();
        const std::lock_guard guard(lock);
        buffer.add_spare(std::move(chunk));
    }
    void notify() {
        if (on_progress) on_progress();
    }
};

Log::Log() = default;
Log::~Log() = default;

Result<std::unique_ptr<Log>> Log::open(SegmentSet& segments, const Clock& clock, Lsn first,
                                       const Options& options) {
    std::unique_ptr<Log> log(new Log());
    log->core_ = std::make_unique<Core>(segments, clock, options);
    log->buffer_limit_ = options.buffer_bytes;
    Core& core = *log->core_;
    // Never behind the clock's present, so that LSNs of one run don't depend on who appends first.
    const Lsn last = core.dated(first, clock.wall_ms()) - 1;
    const std::vector<SegmentInfo> infos = segments.list();
    for (const uint64_t id : core.segments.unsealed_log_segments()) {
        const auto info =
            std::find_if(infos.begin(), infos.end(), [&](const auto& it) { return it.id == id; });
        auto file = core.segments.segment(id);
        if (!file) return fail(file.error());
        auto segment = std::make_shared<LogSegment>();
        segment->ticket.id = id;
        segment->ticket.place = info->place;
        segment->file = std::move(*file);
        segment->appended = segment->written = segment->max_bytes = info->bytes;
        segment->flawed_bytes = info->flawed_bytes;
        segment->lowest_lsn = info->lowest_lsn;
        segment->highest_lsn = segment->written_lsn = info->highest_lsn;
        segment->closed = true;
        core.unsealed.push_back(std::move(segment));
    }
    core.directory_changed.store(!core.unsealed.empty());
    core.open_segment(last, 0);
    core.active->previous_id = 0;
    log->last_lsn_.store(last);
    log->written_lsn_.store(last);
    log->synced_lsn_.store(core.unsealed.size() > 1 ? 0 : last);
    core.marked_lsn = last;
    return log;
}

void Log::Core::open_segment(Lsn base_lsn, uint64_t frame_bytes) {
    TORC_CHECK(active == nullptr || base_lsn >= std::max(active->base_lsn, active->highest_lsn));  // Invariant 4
    auto segment = std::make_shared<LogSegment>();
    segment->max_bytes = std::max(options.segment_bytes, frame_bytes + kSegmentHeaderBytes);
    segment->ticket = segments.reserve(segment->max_bytes, format::SegmentOrigin::log);
    segment->base_lsn = base_lsn;
    segment->previous_id = active ? active->ticket.id : 0;
    unsealed.push_back(segment);
    active = std::move(segment);
}

void Log::Core::roll(Lsn last_lsn, uint64_t frame_bytes) {
    if (active->appended != 0) {
        active->closed = true;
        open_segment(last_lsn, frame_bytes);
    } else if (frame_bytes + kSegmentHeaderBytes > active->max_bytes) {
        // Nothing is in it yet: exchanged for one that is large enough.
        const uint64_t previous_id = active->previous_id;
        segments.release(active->ticket);
        unsealed.pop_back();
        open_segment(last_lsn, frame_bytes);
        active->previous_id = previous_id;
    }
}

void Log::Core::begin_segment() {
    const std::string header =
        encode_segment_header(active->ticket.id, segments.directory_id(), format::SegmentOrigin::log,
                              active->base_lsn, active->previous_id);
    buffer.append(active, 0, header);
    active->appended = header.size();
}

Lsn Log::append(LogBatch& batch, int64_t now_ms) {
    const size_t count = batch.changes_.size();
    TORC_CHECK(count != 0);
    const bool several = count > 1;
    const size_t prefix = several ? kBatchRecordBytes : 0;
    const size_t frame = prefix + batch.bytes_.size();
    BatchRecord opener;
    if (several) opener = make_batch_record(count, batch.bytes_.size());

    Core& core = *core_;
    const uint64_t directory_id = core.segments.directory_id();
    core.lock.lock();
    Lsn last = last_lsn_.load(std::memory_order_relaxed);
    if (__builtin_expect(
            core.active->appended + frame > core.active->max_bytes || core.active->records >= core.most_records, 0))
        core.roll(last, frame);
    LogSegment& segment = *core.active;
    segment.records += count;
    const uint64_t buffered_from = segment.appended;
    if (__builtin_expect(segment.appended == 0, 0)) core.begin_segment();
    last = std::max({last, core.rolled_lsn, followed_lsn()});
    const Lsn first = (static_cast<Lsn>(now_ms) << 16) > last ? core.dated(last + 1, now_ms) : last + 1;
    last = first + count - 1;
    const uint64_t start = segment.appended + prefix;
    for (size_t i = 0, offset = 0; i < count; ++i) {
        LogBatch::Change& change = batch.changes_[i];
        change.lsn = first + i;
        change.address = LogAddress::of(segment.ticket.place, start + offset);
        stamp_record(batch.bytes_.data() + offset, change.pre_hash, directory_id, change.lsn);
        offset += change.size;
    }
    if (several) {
        stamp_record(opener.bytes, opener.pre_hash, directory_id, last);
        core.buffer.append(core.active, segment.appended, {opener.bytes, kBatchRecordBytes});
    }
    if (__builtin_expect(batch.bytes_.size() > core.options.large_bytes, 0)) {
        core.buffer.append_moved(core.active, start, std::move(batch.bytes_));
        batch.bytes_.clear();
    } else {
        core.buffer.append(core.active, start, batch.bytes_);
    }
    core.buffer.end_frame(last);
    segment.appended = start + frame - prefix;
    if (segment.lowest_lsn == 0) segment.lowest_lsn = first;
    segment.highest_lsn = last;
    last_lsn_.store(last, std::memory_order_release);
    add_buffered(static_cast<int64_t>(segment.appended - buffered_from));
    const bool needs_spare = core.buffer.asks_for_spare();
    core.lock.unlock();
    if (__builtin_expect(needs_spare, 0)) core.add_spare_chunk();
    return last;
}

void Log::limit_memory(uint64_t maxmemory_bytes) {
    constexpr uint64_t kLeastBufferBytes = 8 << 20, kBufferShare = 8;
    constexpr uint64_t kLeastRecords = 1 << 15, kBytesPerRecord = 1024;
    const uint64_t limit = maxmemory_bytes == 0 ? UINT64_MAX : maxmemory_bytes;
    buffer_limit_.store(std::min(core_->options.buffer_bytes, std::max(kLeastBufferBytes, limit / kBufferShare)),
                        std::memory_order_relaxed);
    const std::lock_guard guard(core_->lock);
    core_->most_records = std::max(kLeastRecords, limit / kBytesPerRecord);
}

bool Log::is_written(LogAddress address) const {
    Core& core = *core_;
    const std::lock_guard guard(core.lock);
    for (const auto& segment : core.unsealed) {
        const uint64_t start = LogAddress::of(segment->ticket.place, 0).units;
        if (address.units < start) continue;
        const uint64_t offset = (address.units - start) * LogAddress::kUnit;
        if (offset < segment->max_bytes) return offset < segment->written;
    }
    return true;
}

Log::Growth Log::growth_beyond(uint64_t bytes) const {
    const std::lock_guard guard(core_->growth_mutex);
    const GrowthLimit& limit = core_->growth_limit;
    const uint64_t now = appended_bytes();
    const bool fits_disk = now + bytes <= limit.by_disk;
    if (!fits_disk && !limit.room_is_coming) return Growth::refused;
    if (fits_disk && now < limit.by_bound) return Growth::free;  // it was just raised
    growth_awaited_.store(true, std::memory_order_relaxed);
    return Growth::waits;
}

void Log::limit_growth(const GrowthLimit& limit) {
    {
        const std::lock_guard guard(core_->growth_mutex);
        core_->growth_limit = limit;
        bound_end_.store(limit.by_bound, std::memory_order_relaxed);
        disk_end_.store(limit.by_disk, std::memory_order_relaxed);
    }
    if (growth_awaited_.exchange(false, std::memory_order_relaxed)) core_->notify();
}

void Log::on_progress(std::function<void()> callback) {
    core_->on_progress = std::move(callback);
}

std::string Log::state_message() const {
    const std::lock_guard guard(core_->message_mutex);
    return core_->message;
}

void Log::follow(Lsn lsn) {
    Lsn followed = followed_lsn();
    while (followed < lsn && !followed_lsn_.compare_exchange_weak(followed, lsn)) {
    }
}

Result<Lsn> Log::roll() {
    constexpr Lsn kLastOfMillisecond = 0xffff;
    Lsn last = 0;
    std::shared_ptr<const LogSegment> closed;  // the newest
    {
        const std::lock_guard guard(core_->lock);
        last = last_lsn_.load(std::memory_order_relaxed);
        core_->roll(last, 0);
        if (core_->unsealed.size() > 1) closed = core_->unsealed.end()[-2];
        if (followed_lsn() != 0)
            core_->rolled_lsn =
                core_->dated(std::max(last, followed_lsn()), core_->clock.wall_ms()) | kLastOfMillisecond;
    }
    // flush() goes by LSNs, and so may return while another thread is writing a sync mark.
    const auto lacks_bytes = [&] {
        const std::lock_guard guard(core_->lock);
        return closed != nullptr && closed->has_unwritten_bytes();
    };
    while (!flush() || lacks_bytes()) {
        if (state() != State::ok) return fail(ErrorKind::io, state_message());
        std::this_thread::yield();  // another thread is writing
    }
    return last;
}

Result<std::shared_ptr<File>> Log::Core::file_of(LogSegment& segment) {
    if (segment.file) return segment.file;
    TORC_CRASH_POINT("log.before_create");
    const std::string path = segments.segment_path(segment.ticket.id);
    auto made = segments.disk().create(path);
    if (!made && made.error().kind == ErrorKind::exists) made = segments.disk().open(path, true);
    if (!made) return fail(made.error());
    std::shared_ptr<File> file = std::move(*made);
    segments.adopt(segment.ticket, file);
    directory_changed.store(true, std::memory_order_release);
    {
        const std::lock_guard guard(lock);
        segment.file = file;
    }
    TORC_CRASH_POINT("log.after_create");
    return file;
}

void Log::refuse_writes(State why, const std::string& message) {
    core_->refusals.say("Writes are refused: " + message);
    {
        const std::lock_guard guard(core_->message_mutex);
        if (state() == why || state() == State::sync_failed) return;
        core_->message = message;
        state_.store(why, std::memory_order_release);
    }
    core_->notify();
}

void Log::accept_writes(State no_longer) {
    {
        const std::lock_guard guard(core_->message_mutex);
        if (state() != no_longer) return;
        core_->message.clear();
        state_.store(State::ok, std::memory_order_release);
    }
    core_->refusals.over("The log can be written again");
    core_->notify();
}

/// Writes the bytes that are buffered now. On a slow disk other threads refill the buffer during each write, so
/// waiting for an empty one would keep this thread from its own clients. The caller holds the flushing flag.
bool Log::write_buffer() {
    Core& core = *core_;
    LogBuffer::Peeked peeked;
    for (const uint64_t end = appended_bytes(); bytes_written() < end;) {
        {
            const std::lock_guard guard(core.lock);
            if (!core.buffer.peek(core.pieces, peeked)) return true;
        }
        const auto file = core.file_of(*peeked.segment);
        if (!file) {
            refuse_writes(State::write_failed, file.error().message);
            return false;
        }
        TORC_CRASH_POINT("log.before_write");
        const auto written = (*file)->write_at(peeked.offset, core.pieces);
        TORC_CRASH_POINT("log.after_write");
        if (!written) {
            // A full disk may have room again, and the same bytes go to the same place. A device that fails
            // is not to be trusted with what it has: that is the failed sync's case.
            const bool full = written.error().kind == ErrorKind::no_space;
            if (!full) mark_suspect(*peeked.segment);
            refuse_writes(full ? State::write_failed : State::sync_failed, written.error().message);
            return false;
        }
        LogSegment& segment = *peeked.segment;
        uint64_t bytes;
        Lsn lowest, highest;
        std::vector<LogBuffer::Memory> surplus;
        {
            const std::lock_guard guard(core.lock);
            core.buffer.consume(peeked);
            surplus = core.buffer.take_surplus();
            add_buffered(-static_cast<int64_t>(peeked.bytes));
            segment.written = bytes = peeked.offset + peeked.bytes;
            if (peeked.lsn != 0) segment.written_lsn = peeked.lsn;
            lowest = segment.lowest_lsn;
            highest = segment.highest_lsn;
        }
        core.segments.note_written(segment.ticket.id, bytes, lowest, highest);
        bytes_written_.fetch_add(peeked.bytes, std::memory_order_relaxed);
        if (peeked.lsn > written_lsn_.load(std::memory_order_relaxed))
            written_lsn_.store(peeked.lsn, std::memory_order_release);
    }
    return true;
}

bool Log::flush() {
    Core& core = *core_;
    const Lsn target = last_lsn();
    if (buffered_bytes() == 0 && written_lsn() >= target) return true;
    if (state() == State::sync_failed) return false;
    if (core.flushing.exchange(true, std::memory_order_acq_rel)) return written_lsn() >= target;
    const Lsn before = written_lsn();
    const uint64_t releases = core.segments.disk().releases();
    const bool done = write_buffer();
    // Writers wait for the space guard, or they would use up the reserve before it learns of the limit.
    if (core.segments.disk().releases() != releases && claims_room(core.segments))
        limit_growth({.by_disk = appended_bytes(), .room_is_coming = true});
    // This exchange shows the bytes of every thread that found the flag taken. Those threads flush again when
    // they are notified, so the flag must be free by then.
    core.flushing.exchange(false, std::memory_order_acq_rel);
    if (done && state() == State::write_failed) accept_writes(State::write_failed);
    if (written_lsn() != before || (done && last_lsn() > before)) core.notify();
    return done;
}

Result<void> Log::sync() {
    Core& core = *core_;
    const std::lock_guard guard(core.sync_mutex);
    if (state() == State::sync_failed) {
        if (auto recovered = recover_failed_sync(); !recovered) return recovered;
    }
    flush();
    if (state() == State::sync_failed) return fail(ErrorKind::io, state_message());
    const Lsn lsn = written_lsn();
    for (const Unsynced& unsynced : unsynced_segments(core.lock, core.unsealed)) {
        TORC_CRASH_POINT("log.before_sync");
        auto synced = unsynced.file->sync();
        TORC_CRASH_POINT("log.after_sync");
        if (!synced) {
            mark_suspect(*unsynced.segment);
            refuse_writes(State::sync_failed, synced.error().message);
            return synced;
        }
        const std::lock_guard lock(core.lock);
        unsynced.segment->synced = unsynced.written;
    }
    if (core.directory_changed.exchange(false, std::memory_order_acq_rel)) {
        if (auto synced = core.segments.disk().sync_directory(core.segments.directory()); !synced) {
            core.directory_changed.store(true, std::memory_order_release);
            return synced;  // the files are whole; only their names aren't sure yet
        }
    }
    if (lsn > synced_lsn()) {
        synced_lsn_.store(lsn, std::memory_order_release);
        append_sync_mark(lsn);
        core.notify();
    }
    return {};
}

/// Says in the log what is synced; goes out with the next flush. It takes no LSN of its own.
void Log::append_sync_mark(Lsn synced) {
    Core& core = *core_;
    std::string record;
    std::string value;
    append_le(value, synced);
    encode_record(record, {.kind = format::RecordKind::sync_mark, .value = value});
    const uint64_t pre_hash = record_pre_hash(record.data());
    const std::lock_guard guard(core.lock);
    if (core.active->appended == 0 || synced <= core.marked_lsn) return;
    core.marked_lsn = synced;
    const Lsn last = last_lsn_.load(std::memory_order_relaxed);
    stamp_record(record.data(), pre_hash, core.segments.directory_id(), last);
    core.buffer.append(core.active, core.active->appended, record);
    core.buffer.end_frame(last);
    core.active->appended += record.size();
    add_buffered(static_cast<int64_t>(record.size()));
}

void Log::mark_suspect(LogSegment& segment) {
    const std::lock_guard guard(core_->lock);
    segment.suspect = true;
}

/// Everything that is written but perhaps not on the disk goes into new files. The caller holds sync_mutex.
Result<void> Log::recover_failed_sync() {
    Core& core = *core_;
    while (core.flushing.exchange(true, std::memory_order_acq_rel)) std::this_thread::yield();
    Result<void> result;
    for (const Unsynced& unsynced : unsynced_segments(core.lock, core.unsealed)) {
        auto file = rewrite(core.segments, unsynced);
        if (!file) {
            result = fail(file.error());
            break;
        }
        core.segments.exchange_file(unsynced.segment->ticket.id, *file);
        const std::lock_guard lock(core.lock);
        unsynced.segment->file = *file;
        unsynced.segment->synced = unsynced.written;
        unsynced.segment->suspect = false;
    }
    core.flushing.exchange(false, std::memory_order_acq_rel);
    if (!result) {
        core.unsafe.say("The log is still not safe on disk: " + result.error().message);
        return result;
    }
    accept_writes(State::sync_failed);
    return {};
}

void Log::retry() {
    switch (state()) {
        case State::ok:
            return;
        case State::write_failed:
            flush();
            return;
        case State::sync_failed:
            (void)sync();
            return;  // the state says what came of it
    }
}

bool Log::background_step() {
    Core& core = *core_;
    const std::lock_guard guard(core.background_mutex);
    if (state() == State::sync_failed) return false;
    std::shared_ptr<LogSegment> oldest;
    {
        const std::lock_guard lock(core.lock);
        oldest = core.unsealed.front();
        if (!oldest->closed || oldest->has_unwritten_bytes()) return false;
    }
    {
        const std::lock_guard lock(core.sync_mutex);
        if (state() == State::sync_failed) return false;
        if (auto synced = oldest->file->sync(); !synced) {
            mark_suspect(*oldest);
            refuse_writes(State::sync_failed, synced.error().message);
            return false;
        }
    }
    if (auto sealed = core.segments.seal(oldest->ticket.id); !sealed) {
        core.unsealable.say("Cannot seal a segment of the log, trying again: " + sealed.error().message);
        return false;
    }
    core.unsealable.over("Segments of the log can be sealed again");
    const std::lock_guard lock(core.lock);
    core.unsealed.pop_front();
    return core.unsealed.front()->closed;
}

Result<void> Log::close() {
    if (auto rolled = roll(); !rolled) return fail(rolled.error());
    if (auto synced = sync(); !synced) return synced;
    while (background_step()) {
    }
    const std::lock_guard lock(core_->lock);
    if (core_->unsealed.size() > 1) return fail(ErrorKind::io, "the log's last segments could not be sealed");
    return {};
}

}  // namespace torc
