// Two locks: the table's inner one, held for instructions; and change_mutex_ around everything that alters
// the manifest or removes files, which may take as long as the disk does. hold() shares the latter.
#include "engine/log/segment_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/check.h"
#include "base/crash_point.h"
#include "base/io/log.h"
#include "base/random/rng.h"
#include "engine/format/database_map.h"
#include "engine/format/loss_mark.h"
#include "engine/format/own_files.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scan.h"
#include "engine/log/recovery.h"
#include "engine/table/table_format.h"

namespace torc {
namespace {

constexpr uint64_t kRoomToStart = 1 << 20;
constexpr uint64_t kIdsWhileFrozen = 1ULL << 32;  // more segments than can exist at a time

/// The manifest of the directory; a new one when the directory is empty.
Result<Manifest> load_or_create_manifest(Disk& disk, const std::string& directory,
                                         const std::vector<std::string>& names, uint64_t random_seed,
                                         unsigned databases) {
    auto manifest = load_manifest(disk, directory);
    if (manifest) {
        widen_database_map(manifest->databases, databases);
        return manifest;
    }
    if (manifest.error().kind != ErrorKind::not_found) return fail(manifest.error());
    if (std::any_of(names.begin(), names.end(),
                    [](const auto& name) { return segment_id_of(name) || table_id_of(name); }))
        return fail(ErrorKind::corrupt,
                    fmt::format("{}: there are segments or tables but no {}; put it back, restore a backup, "
                                "or run `torc check --repair`",
                                directory, kManifestName));
    Rng random(random_seed);
    Manifest fresh;
    fresh.directory_id = random.next();
    fresh.hash_seed = random.next();
    fresh.boot_id = disk.boot_id();
    widen_database_map(fresh.databases, databases);
    if (auto stored = store_manifest(disk, directory, fresh); !stored) return fail(stored.error());
    return fresh;
}

SegmentInfo info_of(const TableSegment& segment, uint64_t live_bytes) {
    return {segment.ticket.id,  segment.ticket.place, segment.bytes, live_bytes,
            segment.lowest_lsn, segment.highest_lsn,  segment.sealed, segment.flawed_bytes};
}

bool contains(std::span<const uint64_t> ids, uint64_t id) {
    return std::find(ids.begin(), ids.end(), id) != ids.end();
}

ManifestSegment listing_of(const TableSegment& segment) {
    return {segment.ticket.id, segment.bytes, segment.lowest_lsn, segment.highest_lsn, segment.ticket.origin};
}

void insert_by_id(std::vector<ManifestSegment>& segments, const ManifestSegment& segment) {
    const auto at = std::lower_bound(segments.begin(), segments.end(), segment,
                                     [](const auto& a, const auto& b) { return a.id < b.id; });
    segments.insert(at, segment);
}

}  // namespace

Result<std::unique_ptr<SegmentSet>> SegmentSet::open(Disk& disk, const std::string& directory,
                                                     uint64_t random_seed, unsigned databases) {
    if (auto made = disk.make_directory(directory); !made) return fail(made.error());
    auto lock = disk.lock_directory(directory);
    if (!lock) return fail(lock.error());
    auto names = disk.list(directory);
    if (!names) return fail(names.error());
    auto manifest = load_or_create_manifest(disk, directory, *names, random_seed, databases);
    if (!manifest) return fail(manifest.error());
    names = disk.list(directory);
    if (!names) return fail(names.error());
    auto set = std::make_unique<SegmentSet>(disk, directory, std::move(*lock), std::move(*manifest));
    if (auto loaded = set->load(*names); !loaded) return fail(loaded.error());
    // A start writes some small files, not all of them through this set.
    if (const auto free = disk.free_bytes(directory); free && *free < kRoomToStart) set->disk().release();
    return set;
}

SegmentSet::SegmentSet(Disk& disk, std::string directory, std::unique_ptr<DirectoryLock> lock,
                       Manifest manifest)
    : disk_(disk, directory),
      directory_(std::move(directory)),
      lock_(std::move(lock)),
      directory_id_(manifest.directory_id),
      hash_seed_(manifest.hash_seed),
      manifest_(std::move(manifest)) {}

std::string SegmentSet::segment_path(uint64_t id) const {
    return path_in(directory_, segment_file_name(id));
}

std::string SegmentSet::hint_path(uint64_t id) const {
    return path_in(directory_, hint_file_name(id));
}

// ---- opening

Result<void> SegmentSet::load(const std::vector<std::string>& names) {
    table_.set_next_id(manifest_.next_segment_id);
    for (const std::string& name : names)
        if (const auto id = gone_id_of(name)) gone_.push_back(*id);
    std::erase_if(manifest_.segments, [&](const auto& listed) { return contains(gone_, listed.id); });
    for (const ManifestSegment& listed : manifest_.segments)
        if (auto loaded = load_listed(listed); !loaded) return loaded;
    for (const ManifestTable& table : manifest_.tables) next_table_id_ = std::max(next_table_id_.load(), table.id + 1);
    const auto is_listed = [&](uint64_t id) {
        return std::any_of(manifest_.segments.begin(), manifest_.segments.end(),
                           [&](const auto& listed) { return listed.id == id; });
    };
    for (const std::string& name : names) {
        bool leftover = is_own_draft(name);
        if (const auto id = segment_id_of(name)) {
            table_.set_next_id(*id + 1);
            if (!is_listed(*id)) {
                const auto taken = load_unlisted(*id);
                if (!taken) return fail(taken.error());
                leftover = !*taken;
            }
        } else if (const auto hint = hint_id_of(name)) {
            leftover = !is_listed(*hint);
        } else if (const auto table = table_id_of(name)) {
            next_table_id_ = std::max(next_table_id_.load(), *table + 1);
            leftover = std::ranges::find(manifest_.tables, *table, &ManifestTable::id) == manifest_.tables.end();
        }
        if (!leftover) continue;
        log_notice("Removing {}, a leftover of unfinished work", path_in(directory_, name));
        if (auto removed = disk_.remove(path_in(directory_, name)); !removed) return removed;
    }
    if (gone_.empty()) return {};
    const auto stored = store_locked(manifest_);
    return stored || stored.error().kind == ErrorKind::no_space ? Result<void>{} : stored;
}

Result<void> SegmentSet::load_listed(const ManifestSegment& listed) {
    TableSegment segment;
    segment.ticket = table_.reserve_for(listed.id, listed.bytes, listed.origin);
    segment.bytes = listed.bytes;
    segment.lowest_lsn = listed.lowest_lsn;
    segment.highest_lsn = listed.highest_lsn;
    segment.sealed = true;
    auto file = disk_.open(segment_path(listed.id), false);
    if (file)
        segment.file = std::move(*file);
    else if (file.error().kind != ErrorKind::not_found)
        return fail(file.error());
    else
        log_warning("{} is missing: reads of the keys in it will fail", segment_path(listed.id));
    table_.insert(std::move(segment));
    return {};
}

Result<bool> SegmentSet::load_unlisted(uint64_t id) {
    if (id < manifest_.log_tail_id) return false;
    auto file = disk_.open(segment_path(id), true);
    if (!file) return fail(file.error());
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    const auto header = read_segment_header(**file, segment_path(id), directory_id_);
    if (header) {
        const bool of_log = header->origin == static_cast<uint8_t>(format::SegmentOrigin::log);
        if (!of_log || header->base_lsn < manifest_.sealed_lsn) return false;
    } else if (header.error().kind != ErrorKind::corrupt) {
        return fail(header.error());
    }
    TableSegment segment;
    segment.ticket = table_.reserve_for(id, *size, format::SegmentOrigin::log);
    segment.file = std::move(*file);
    segment.bytes = *size;
    table_.insert(std::move(segment));
    return true;
}

Result<RecoveryReport> SegmentSet::recover(const std::function<void(SlotId, SpaceId, uint64_t)>& expected,
                                           const std::function<void(const RecoveredKey&)>& on_key,
                                           const std::function<void(double)>& progress) {
    const std::lock_guard guard(change_mutex_);
    auto report = Recovery(disk_, directory_, manifest_, table_)
                      .run(unsealed_log_segments(), expected, on_key, progress);
    if (!report) return report;
    // Only now that the tail is cut may the manifest say that it was written under this boot.
    const std::string boot_id = disk_.boot_id();
    if (manifest_.boot_id != boot_id) {
        Manifest next = manifest_;
        next.boot_id = boot_id;
        auto stored = store_locked(next);
        if (!stored && stored.error().kind != ErrorKind::no_space) return fail(stored.error());
        // A full disk must not end the start, or it would stay full. Until the next manifest is written, a
        // crash is taken for a loss of power.
        if (!stored) manifest_ = std::move(next);
    }
    return report;
}

// ---- reading

Result<StoredRecord> SegmentSet::read(LogAddress address, uint32_t size_hint) const {
    return read(address, size_hint, true);
}

Result<StoredRecord> SegmentSet::read_cached(LogAddress address, uint32_t size_hint) const {
    constexpr uint32_t kSmallGuess = 1024;  // a second read of cached bytes is cheap
    return read(address, size_hint != 0 ? size_hint : kSmallGuess, false);
}

void SegmentSet::will_read(LogAddress address) const {
    constexpr uint64_t kLikelyBytes = 1024;
    TableSegment segment;
    if (!table_.find_place(address.place(), segment) || !segment.file) return;
    segment.file->will_read((address.units - LogAddress::of(segment.ticket.place, 0).units) * LogAddress::kUnit,
                            kLikelyBytes);
}

Result<StoredRecord> SegmentSet::read(LogAddress address, uint32_t size_hint, bool may_wait) const {
    constexpr size_t kGuess = 4096;
    constexpr uint64_t kMostWithoutWaiting = 64 << 10;
    TableSegment segment;
    if (!table_.find_place(address.place(), segment))
        return fail(ErrorKind::corrupt, "an address points to no segment of the log");
    const uint64_t offset =
        LogAddress{address.units - LogAddress::of(segment.ticket.place, 0).units}.units * LogAddress::kUnit;
    const auto corrupt = [&](std::string_view what) {
        return fail(ErrorKind::corrupt,
                    fmt::format("{}: {} at offset {}", segment_path(segment.ticket.id), what, offset));
    };
    if (!segment.file) return corrupt("the file is missing; expected a record");

    StoredRecord stored;
    const auto fetch = [&](uint64_t size) -> Result<bool> {
        const size_t have = stored.bytes.size();
        if (size <= have) return true;
        if (!may_wait && size > kMostWithoutWaiting) return fail(ErrorKind::busy, "too large");
        stored.bytes.resize_and_overwrite(size, [](char*, size_t n) { return n; });
        if (!may_wait) {
            if (segment.file->try_read_at(offset + have, {stored.bytes.data() + have, size - have})) return true;
            return fail(ErrorKind::busy, "not cached");
        }
        const auto read = segment.file->read_at(offset + have, {stored.bytes.data() + have, size - have});
        if (!read && read.error().kind == ErrorKind::not_found)
            return corrupt("the file is missing; expected a record");
        if (!read) return fail(read.error());
        stored.bytes.resize(have + *read);
        return stored.bytes.size() == size;
    };
    auto whole = fetch(size_hint != 0 ? size_hint : kGuess);
    if (!whole) return fail(whole.error());
    if (stored.bytes.size() < sizeof(format::RecordHeader)) return corrupt("there is no record");
    const uint64_t announced = announced_size(stored.bytes.data());
    if (announced == 0) return corrupt("there is no record");
    if (announced > stored.bytes.size() && *whole && announced <= kMostWithoutWaiting) {
        if (const auto rest = fetch(announced); !rest) return fail(rest.error());
    } else if (announced > stored.bytes.size() && *whole) {
        // A long record: first its head, so that a damaged length can't make us read gigabytes.
        const uint64_t head = announced_head_size(stored.bytes.data());
        const auto size = segment.file->size();
        if (!size) return fail(size.error());
        if (offset + head > *size) return corrupt("there is no record");
        whole = fetch(std::max<uint64_t>(head, stored.bytes.size()));
        if (!whole) return fail(whole.error());
        if (!parse_record(stored.bytes, directory_id_))
            return corrupt("the record's header or key is damaged");
        whole = fetch(std::min(announced, *size - offset));
        if (!whole) return fail(whole.error());
    }
    const auto record = parse_record(stored.bytes, directory_id_);
    if (!record) return corrupt("the record's header or key is damaged");
    stored.lsn = record->lsn;
    stored.slot = record->slot;
    stored.db = record->db;
    stored.kind = record->kind;
    stored.type = record->type;
    stored.expire_at_ms = record->expire_at_ms;
    stored.key = record->key;
    stored.value = record->value;
    stored.value_length = record->value_length;
    stored.value_damaged = record->value_damaged;
    stored.padded_size = static_cast<uint32_t>(record->padded_size);
    return stored;
}

std::vector<SegmentInfo> SegmentSet::list() const {
    std::vector<SegmentInfo> infos;
    for (const TableSegment& segment : table_.all())
        infos.push_back(info_of(segment, table_.live_bytes(segment.ticket)));
    return infos;
}

uint64_t SegmentSet::total_bytes() const {
    uint64_t sum = 0;
    for (const TableSegment& segment : table_.all()) sum += segment.bytes;
    return sum;
}

uint64_t SegmentSet::live_bytes() const {
    uint64_t sum = 0;
    for (const TableSegment& segment : table_.all()) sum += table_.live_bytes(segment.ticket);
    return sum;
}

Result<std::shared_ptr<File>> SegmentSet::segment(uint64_t id) const {
    TableSegment segment;
    if (!table_.find(id, segment) || !segment.file)
        return fail(ErrorKind::not_found, fmt::format("{} is missing", segment_path(id)));
    return segment.file;
}

Result<std::shared_ptr<HintFile>> SegmentSet::hints(uint64_t id) const {
    TableSegment segment;
    if (!table_.find(id, segment) || !segment.sealed)
        return fail(ErrorKind::not_found, fmt::format("{} isn't sealed", segment_path(id)));
    if (segment.hints) return segment.hints;
    auto file = HintFile::open(disk_, hint_path(id), id, directory_id_);
    if (!file) return fail(file.error());
    std::shared_ptr<HintFile> hints = std::move(*file);
    table_.update(id, [&](TableSegment& it) { it.hints = hints; });
    return hints;
}

LogAddress SegmentSet::address_of(uint64_t id, uint64_t offset) const {
    TableSegment segment;
    TORC_CHECK(table_.find(id, segment));
    return LogAddress::of(segment.ticket.place, offset);
}

bool SegmentSet::may_hold_older(Lsn lsn, std::span<const uint64_t> except) const {
    const std::vector<TableSegment> all = table_.all();
    return std::any_of(all.begin(), all.end(), [&](const TableSegment& segment) {
        return !contains(except, segment.ticket.id) && segment.lowest_lsn != 0 && segment.lowest_lsn < lsn;
    });
}

// ---- the writing side

void SegmentSet::adopt(const SegmentTicket& ticket, std::shared_ptr<File> file) {
    TableSegment segment;
    segment.ticket = ticket;
    segment.file = std::move(file);
    table_.insert(std::move(segment));
}

void SegmentSet::exchange_file(uint64_t id, std::shared_ptr<File> file) {
    table_.update(id, [&](TableSegment& it) { it.file = std::move(file); });
}

void SegmentSet::note_written(uint64_t id, uint64_t bytes, Lsn lowest_lsn, Lsn highest_lsn) {
    table_.update(id, [&](TableSegment& it) {
        it.bytes = bytes;
        it.lowest_lsn = lowest_lsn;
        it.highest_lsn = highest_lsn;
    });
}

std::vector<uint64_t> SegmentSet::unsealed_log_segments() const {
    std::vector<TableSegment> segments = table_.all();
    std::erase_if(segments, [](const TableSegment& segment) {
        return segment.sealed || segment.ticket.origin != format::SegmentOrigin::log;
    });
    std::vector<uint64_t> ids;
    for (const TableSegment& segment : segments) ids.push_back(segment.ticket.id);
    return ids;
}

Result<SegmentScan> SegmentSet::close_segment(const TableSegment& segment) {
    const uint64_t id = segment.ticket.id;
    const auto size = segment.file->size();
    if (!size) return fail(size.error());
    auto scan = scan_segment(*segment.file, directory_id_, hash_seed_, *size, segment.ticket.origin,
                             segment.base_lsn);
    if (!scan) return scan;
    for (const SegmentFlaw& flaw : scan->flaws) log_warning("{}", describe(flaw, segment_path(id)));
    if (const auto lost_after = lsn_before_gaps(*scan, segment.ticket.origin)) {
        const bool is_known_to_start = segment.flawed_bytes == flawed_bytes(*scan);
        if (auto marked = mark_loss(disk_, directory_, is_known_to_start ? kUnplacedLoss : *lost_after); !marked)
            return fail(marked.error());
    }
    sort_hints(scan->entries);
    const HintSummary summary{id, scan->entries.size(), scan->lowest_lsn, scan->highest_lsn, *size};
    TORC_CRASH_POINT("seal.before_hint");
    if (auto written = write_hint_file(disk_, hint_path(id), summary, directory_id_, scan->entries); !written)
        return fail(written.error());
    if (auto synced = disk_.sync_directory(directory_); !synced) return fail(synced.error());
    TORC_CRASH_POINT("seal.after_hint");
    return scan;
}

Result<void> SegmentSet::seal(uint64_t id) {
    TableSegment segment;
    if (!table_.find(id, segment) || !segment.file)
        return fail(ErrorKind::not_found, fmt::format("{} is missing", segment_path(id)));
    const auto scan = close_segment(segment);
    if (!scan) return fail(scan.error());
    const std::lock_guard guard(change_mutex_);
    if (scan->entries.empty() && scan->flaws.empty()) return discard_locked(id);
    segment.bytes = scan->end;
    segment.lowest_lsn = scan->lowest_lsn;
    segment.highest_lsn = scan->highest_lsn;
    Manifest next = manifest_;
    insert_by_id(next.segments, listing_of(segment));
    next.sealed_lsn = std::max(next.sealed_lsn, scan->highest_lsn);
    apply_swaps(next.databases, next.databases_lsn, scan->entries);
    const auto set_sealed = [&](bool sealed) {
        table_.update(id, [&](TableSegment& it) {
            it.bytes = segment.bytes;
            it.lowest_lsn = segment.lowest_lsn;
            it.highest_lsn = segment.highest_lsn;
            it.sealed = sealed;
        });
    };
    set_sealed(true);  // the manifest's log_tail_id goes by this
    auto stored = store_locked(std::move(next));
    if (!stored) set_sealed(false);
    TORC_CRASH_POINT("seal.after_manifest");
    return stored;
}

Result<SegmentInfo> SegmentSet::finish(uint64_t id) {
    TableSegment segment;
    if (!table_.find(id, segment) || !segment.file)
        return fail(ErrorKind::not_found, fmt::format("{} is missing", segment_path(id)));
    if (auto synced = segment.file->sync(); !synced) return fail(synced.error());
    const auto scan = close_segment(segment);
    if (!scan) return fail(scan.error());
    table_.update(id, [&](TableSegment& it) {
        it.bytes = scan->end;
        it.lowest_lsn = scan->lowest_lsn;
        it.highest_lsn = scan->highest_lsn;
        it.sealed = true;
        segment = it;
    });
    return info_of(segment, table_.live_bytes(segment.ticket));
}

Result<void> SegmentSet::replace(std::span<const uint64_t> sources, std::span<const uint64_t> outputs) {
    const std::lock_guard guard(change_mutex_);
    if (is_frozen_) return fail(ErrorKind::busy, "segments are kept until the log is switched on");
    Manifest next = manifest_;
    std::erase_if(next.segments, [&](const ManifestSegment& listed) { return contains(sources, listed.id); });
    for (const uint64_t id : outputs) {
        TableSegment output;
        TORC_CHECK(table_.find(id, output) && output.sealed);
        insert_by_id(next.segments, listing_of(output));
    }
    if (auto stored = store_locked(next); !stored) {
        if (stored.error().kind != ErrorKind::no_space || !outputs.empty()) return stored;
        if (auto removed = remove_unlisted(sources); !removed) return removed;
        manifest_ = next;
        (void)store_locked(std::move(next));  // otherwise with the next change
        return {};
    }
    TORC_CRASH_POINT("replace.before_remove");
    for (const uint64_t id : sources) {
        table_.erase(id);
        remove_files(id);
    }
    TORC_CRASH_POINT("replace.after_remove");
    return {};
}

/// A new name for the hint file takes no room, and says that the segment isn't missed.
Result<void> SegmentSet::remove_unlisted(std::span<const uint64_t> ids) {
    for (const uint64_t id : ids) {
        const std::string gone = path_in(directory_, gone_file_name(id));
        if (disk_.exists(gone)) continue;
        auto marked = disk_.rename(hint_path(id), gone);
        if (!marked && marked.error().kind == ErrorKind::not_found) {
            const auto made = disk_.create(gone);
            marked = made ? Result<void>{} : fail(made.error());
        }
        if (!marked) return marked;
        gone_.push_back(id);
    }
    if (auto synced = disk_.sync_directory(directory_); !synced) return synced;
    TORC_CRASH_POINT("replace.after_gone");
    for (const uint64_t id : ids) {
        table_.erase(id);
        remove_files(id);
    }
    return {};
}

Result<void> SegmentSet::discard(uint64_t id) {
    const std::lock_guard guard(change_mutex_);
    if (manifest_uncertain_) {  // the file may be listed: first a manifest without it
        if (auto stored = store_locked(manifest_); !stored) return stored;
    }
    return discard_locked(id);
}

Result<void> SegmentSet::discard_locked(uint64_t id) {
    table_.erase(id);
    remove_files(id);
    return disk_.sync_directory(directory_);
}

/// What can't be removed now is removed as a leftover at the next start.
void SegmentSet::remove_files(uint64_t id) {
    for (const std::string& path : {segment_path(id), hint_path(id)}) {
        if (!disk_.exists(path)) continue;
        if (auto removed = disk_.remove(path); !removed) log_warning("{}", removed.error().message);
    }
}

Manifest SegmentSet::with_counters(Manifest manifest) const {
    manifest.next_segment_id = table_.next_id();
    manifest.log_tail_id = table_.log_tail_id();
    for (const ManifestSegment& segment : manifest.segments)
        manifest.highest_lsn = std::max(manifest.highest_lsn, segment.highest_lsn);
    return manifest;
}

Result<void> SegmentSet::store_locked(Manifest next) {
    next = with_counters(std::move(next));
    if (!is_frozen_ || manifest_uncertain_) {
        if (auto written = write_locked(is_frozen_ ? frozen_ : next); !written) return written;
    }
    manifest_ = std::move(next);
    return {};
}

Result<void> SegmentSet::write_locked(const Manifest& manifest) {
    auto stored = store_manifest(disk_, directory_, manifest);
    manifest_uncertain_ = !stored;
    if (!stored) return stored;
    for (const uint64_t id : std::exchange(gone_, {})) {
        if (auto removed = disk_.remove(path_in(directory_, gone_file_name(id))); !removed)
            log_warning("{}", removed.error().message);
    }
    return {};
}

Result<void> SegmentSet::freeze_manifest() {
    const std::lock_guard guard(change_mutex_);
    if (!is_frozen_.exchange(true)) {
        frozen_ = manifest_;
        // A start removes the unlisted segments below the tail id, and numbers its own from there.
        frozen_.log_tail_id = frozen_.next_segment_id = table_.next_id() + kIdsWhileFrozen;
    }
    return write_locked(frozen_);
}

Result<void> SegmentSet::commit_manifest() {
    const std::lock_guard guard(change_mutex_);
    auto written = write_locked(with_counters(manifest_));
    if (written) is_frozen_ = false;
    return written;
}

Result<uint32_t> SegmentSet::admit_all_types() {
    const std::lock_guard guard(change_mutex_);
    if (manifest_.version == kNewestManifest) return kNewestManifest;
    Manifest next = manifest_;
    next.version = kNewestManifest;
    const auto stored = store_locked(std::move(next));
    if (stored) return kNewestManifest;
    // A full disk must not end the start, or it would stay full.
    if (stored.error().kind != ErrorKind::no_space || manifest_.version < kManifestWithPages)
        return fail(stored.error());
    // The next manifest gets the version, because values get the newer layouts regardless.
    return std::exchange(manifest_.version, kNewestManifest);
}

std::vector<ManifestTable> SegmentSet::tables() {
    const std::shared_lock guard(change_mutex_);
    return manifest_.tables;
}

Result<void> SegmentSet::list_tables(std::span<const ManifestTable> tables) {
    const std::lock_guard guard(change_mutex_);
    TORC_CHECK(manifest_.version == kNewestManifest);
    Manifest next = manifest_;
    for (const ManifestTable& table : tables) {
        const auto at = std::ranges::lower_bound(next.tables, table.shard, {}, &ManifestTable::shard);
        if (at != next.tables.end() && at->shard == table.shard)
            *at = table;
        else
            next.tables.insert(at, table);
        next.highest_lsn = std::max(next.highest_lsn, table.watermark);
    }
    return store_locked(std::move(next));
}

std::shared_ptr<void> SegmentSet::hold() {
    return std::make_shared<std::shared_lock<std::shared_mutex>>(change_mutex_);
}

}  // namespace torc
