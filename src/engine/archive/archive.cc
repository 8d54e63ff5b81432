#include "engine/archive/archive.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/crash_point.h"
#include "base/hashing/hash.h"
#include "base/io/log.h"
#include "engine/format/loss_mark.h"
#include "engine/format/own_files.h"
#include "engine/format/segment_file.h"
#include "engine/maintenance/backup.h"
#include "engine/table/table_format.h"

namespace torc {
namespace {

constexpr std::string_view kChainsFileName = "CHAINS";

uint64_t bytes_of_notes(const std::vector<ChainNote>& notes) {
    uint64_t bytes = 0;
    for (const ChainNote& note : notes) bytes += note.bytes.size();
    return notes.empty() ? 0 : bytes - notes.back().bytes.size();
}

Result<uint64_t> size_of_opened(const Result<std::shared_ptr<File>>& file) {
    return file ? (*file)->size() : fail(file.error());
}

bool is_archive_draft(const std::string& name) {
    return name == fmt::format("{}.tmp", kChainsFileName) || name == fmt::format("{}.tmp", kArchiveBreakName);
}

/// An operator may have a folder named "archive" too. These are the entries that Torc makes in it.
bool is_archive_entry(const std::string& name) {
    return is_file_id(name) || name == kChainsFileName || name == kArchiveBreakName || is_archive_draft(name);
}

}  // namespace

std::string archive_folder(const std::string& data_directory, uint64_t chain_id) {
    return fmt::format("{}/{}/{:016x}", data_directory, kArchiveName, chain_id);
}

Archive::Archive(SegmentSet& segments, Log& log, NodeHistory identity)
    : segments_(segments),
      log_(log),
      disk_(segments_.disk()),
      path_(path_in(segments.directory(), kArchiveName)),
      rng_(identity.run_id),
      history_(std::move(identity)) {}

const Chain* Archive::live_chain() const {
    return history_.chains.empty() || history_.chains.back().is_ended ? nullptr : &history_.chains.back();
}

Chain* Archive::growing_chain() {
    return live_chain() == nullptr ? nullptr : &history_.chains.back();
}

// ---- opening

void Archive::open(bool has_gaps) {
    if (!disk_.exists(path_in(path_, kChainsFileName))) return drop_all();
    if (const auto loaded = load(); !loaded) {
        log_warning("The retained log is removed: {}", loaded.error().message);
        return drop_all();
    }
    drop_incomplete_bases();
    if (has_gaps) end_chain("the start has found records missing");
    end_if_marked();
    collect();
    const auto manifest = load_manifest(disk_, segments_.directory());
    if (const Chain* chain = live_chain(); chain && (!manifest || chain->end().lsn != manifest->sealed_lsn))
        end_chain("a later part of the log is gone");
    // An older tool would accept the old base, and skip the records that it doesn't know.
    if (const Chain* chain = live_chain();
        chain && !chain->bases.empty() && chain->bases.back().manifest.version < manifest->version)
        end_chain("the directory has a newer format");
    remove_unnamed();
}

Result<void> Archive::load() {
    const std::string path = path_in(path_, kChainsFileName);
    const auto bytes = read_file(disk_, path);
    if (!bytes) return fail(bytes.error());
    auto stored = decode_node_history(*bytes, path);
    if (!stored) return fail(stored.error());
    const auto manifest = load_manifest(disk_, segments_.directory());
    if (!manifest) return fail(manifest.error());
    if (stored->node != history_.node) return fail(ErrorKind::refused, path + " belongs to another node");
    if (!stored->chains.empty() && stored->chains.back().end().lsn > manifest->sealed_lsn)
        return fail(ErrorKind::refused, path + " is newer than the data");
    history_.chains = std::move(stored->chains);
    return {};
}

// ---- growing

Result<void> Archive::link(const Chain& chain, const std::string& name, CopyQueue& copies) {
    const auto linked = copies.link_or_queue(path_in(segments_.directory(), name),
                                             path_in(archive_folder(segments_.directory(), chain.id), name));
    has_copies_ |= !copies.empty();
    // Names aren't reused within a chain, so this is the same file.
    return linked || linked.error().kind == ErrorKind::exists ? Result<void>() : linked;
}

/// An empty file stands for a missing one, so that backups have the other files and report the loss.
Result<void> Archive::link_base(const Chain& chain, Manifest& manifest) {
    const auto link_file = [&](const std::string& name, uint64_t& bytes) -> Result<void> {
        const std::string path = path_in(archive_folder(segments_.directory(), chain.id), name);
        auto linked = link(chain, name, copies_);
        if (!linked && linked.error().kind != ErrorKind::not_found) return linked;
        if (!linked && !disk_.exists(path)) {  // an earlier base may still have the file
            log_warning("{} is missing: backups lack its keys", path_in(segments_.directory(), name));
            if (const auto created = disk_.create(path); !created) return fail(created.error());
        }
        const auto size = size_of_opened(open_file(path));
        if (!size) return fail(size.error());
        bytes = std::min(bytes, *size);
        return {};
    };
    for (ManifestSegment& segment : manifest.segments)
        if (auto linked = link_file(segment_file_name(segment.id), segment.bytes); !linked) return linked;
    for (ManifestTable& table : manifest.tables)
        if (auto linked = link_file(table_file_name(table.id), table.bytes); !linked) return linked;
    return copies_.check_room(path_);
}

Result<void> Archive::copy_step() {
    if (!is_copying()) return {};
    Result<void> copied = copies_.step();
    if (is_copying()) return {};
    drop_incomplete_bases();
    for (const Chain& chain : history_.chains)
        if (copied) copied = disk_.sync_directory(archive_folder(segments_.directory(), chain.id));
    remove_unnamed();
    return copied;
}

bool Archive::lacks_restored_file(const Chain& chain, const Manifest& manifest) const {
    const std::vector<ChainFile> archived = chain.files();
    return std::ranges::any_of(files_of({0, manifest}), [&](const ChainFile& listed) {
        const auto found = std::ranges::lower_bound(archived, listed.name, {}, &ChainFile::name);
        return found != archived.end() && found->name == listed.name && found->bytes < listed.bytes &&
               size_of_opened(open_file(path_in(segments_.directory(), listed.name))) == listed.bytes;
    });
}

/// The first segment after a start doesn't name its predecessor. open() has checked that the chain had
/// everything up to there.
bool Archive::follows(const Chain& chain, const SegmentInfo& segment) const {
    const auto file = segments_.segment(segment.id);
    if (!file || segment.lowest_lsn <= chain.end().lsn) return false;
    const auto header =
        read_segment_header(**file, segments_.segment_path(segment.id), segments_.directory_id());
    return header && header->origin == static_cast<uint8_t>(format::SegmentOrigin::log) &&
           (header->previous_id == 0 || header->base_lsn == chain.end().lsn);
}

void Archive::collect() {
    if (live_chain() == nullptr) return;
    std::vector<SegmentInfo> sealed = segments_.list();
    std::erase_if(sealed, [end = live_chain()->end().lsn](const SegmentInfo& segment) {
        return !segment.sealed || segment.highest_lsn <= end;
    });
    if (sealed.empty()) return;
    end_if_marked();
    Chain* const chain = growing_chain();
    if (chain == nullptr) return;
    std::ranges::sort(sealed, {}, &SegmentInfo::highest_lsn);
    for (const SegmentInfo& info : sealed) {
        if (!follows(*chain, info))
            return end_chain(fmt::format("{} doesn't follow it", segments_.segment_path(info.id)));
        const uint64_t link_hash = hash64(fmt::to_string(chain->end().link), rng_.next());
        const ChainSegment segment{info.id, info.bytes, info.lowest_lsn, info.highest_lsn, link_hash};
        CopyQueue copy(disk_);
        Result<void> linked = link(*chain, file_of(segment).name, copy);
        if (linked) linked = copy.finish();
        if (!linked) return end_chain(linked.error().message);
        chain->log.push_back(segment);
        // The next segment may have more records of the last millisecond.
        chain->until_ms = std::max(chain->until_ms, ms_of_lsn(info.highest_lsn) - 1);
    }
    (void)store();
}

Result<void> Archive::seal(int64_t now_ms, bool with_base, bool may_renew_base) {
    const Lsn followed = log_.followed_lsn();  // changes after the seal get a later millisecond
    if (auto sealed = seal_log(segments_, log_); !sealed) return sealed;
    end_if_marked();
    collect();
    const auto held = segments_.hold();
    const auto manifest = present_manifest(segments_);
    if (!manifest) return fail(manifest.error());
    if (live_chain() != nullptr && live_chain()->end().lsn != manifest->sealed_lsn)
        end_chain("a later part of the log is gone");
    // A name stands for one file within a chain.
    if (live_chain() != nullptr && lacks_restored_file(*live_chain(), *manifest))
        end_chain("a lost file was put back");
    // After the clock was set back, LSNs are ahead of it. The followed LSN gives all chains the same end.
    int64_t time_ms = std::max(now_ms, ms_of_lsn(std::max(manifest->sealed_lsn, followed)));
    if (!history_.chains.empty()) time_ms = std::max(time_ms, history_.chains.back().until_ms);
    if (with_base || live_chain() == nullptr) {
        if (auto added = add_base(time_ms, *manifest, may_renew_base); !added) {
            copies_.clear();
            drop_incomplete_bases();
            remove_unnamed();
            return added;
        }
    }
    history_.chains.back().until_ms = time_ms;
    auto stored = store();
    if (with_base) remove_unnamed();
    return stored;
}

Result<void> Archive::add_base(int64_t time_ms, const Manifest& manifest, bool may_renew) {
    ChainBase base{time_ms, manifest};
    Chain fresh;
    Chain& chain = live_chain() == nullptr ? fresh : history_.chains.back();
    const bool is_repeated = !chain.bases.empty() && chain.bases.back().lsn() == base.lsn();
    if (is_repeated && !may_renew) return {};
    if (&chain == &fresh) {
        fresh.id = rng_.next();
        fresh.start = {base.lsn(), rng_.next()};
        if (!functions_.bytes.empty()) fresh.functions.push_back({time_ms, functions_.bytes});
        if (!ring_.bytes.empty()) fresh.rings.push_back({time_ms, ring_.bytes});
    }
    if (auto made = disk_.make_directory(archive_folder(segments_.directory(), chain.id)); !made) return made;
    if (auto linked = link_base(chain, base.manifest); !linked) return linked;
    if (is_repeated)
        chain.bases.back().manifest = std::move(base.manifest);
    else
        chain.bases.push_back(std::move(base));
    if (&chain == &fresh) history_.chains.push_back(std::move(fresh));
    return {};
}

void Archive::note_functions(ChainNote note) {
    functions_ = std::move(note);
    add_note(&Chain::functions, functions_);
}

void Archive::note_ring(ChainNote note) {
    ring_ = std::move(note);
    add_note(&Chain::rings, ring_);
}

void Archive::add_note(std::vector<ChainNote> Chain::* notes, const ChainNote& note) {
    Chain* const chain = growing_chain();
    if (chain == nullptr) return;
    std::vector<ChainNote>& list = chain->*notes;
    if (!list.empty() && list.back().bytes == note.bytes) return;
    const int64_t time_ms = list.empty() ? note.time_ms : std::max(note.time_ms, list.back().time_ms);
    list.push_back({time_ms, note.bytes});
    (void)store();
}

// ---- ending and shrinking

void Archive::end_if_marked() {
    const std::string mark = path_in(path_, kArchiveBreakName);
    if (!disk_.exists(mark)) return;
    end_chain("records were lost or repaired");
    if (disk_.remove(mark)) (void)disk_.sync_directory(path_);
}

void Archive::end_chain(std::string_view why) {
    Chain* const chain = growing_chain();
    if (chain == nullptr) return;
    log_warning("The retained log ends here, because {}", why);
    chain->is_ended = true;
    (void)store();
}

void Archive::drop_incomplete_bases() {
    size_t dropped = 0;
    for (Chain& chain : history_.chains) {
        const std::string folder = archive_folder(segments_.directory(), chain.id);
        const auto names = disk_.list(folder);
        if (!names) continue;
        const auto is_there = [&](const ChainFile& file) {
            return std::ranges::binary_search(*names, file.name);
        };
        dropped += std::erase_if(chain.bases, [&](const ChainBase& base) {
            return !std::ranges::all_of(files_of(base), is_there);
        });
    }
    if (dropped == 0) return;
    log_warning("The retained log loses {} of its bases, because their files weren't all copied", dropped);
    (void)store();
}

void Archive::drop_before(Lsn lsn) {
    std::vector<Chain>& chains = history_.chains;
    bool has_changed = std::erase_if(chains, [lsn](const Chain& chain) {
                           return chain.is_ended && chain.end().lsn < lsn;
                       }) != 0;
    if (!chains.empty()) {
        Chain& oldest = chains.front();
        const size_t before = oldest.bases.size() + oldest.log.size();
        oldest.drop_before(lsn);
        has_changed |= oldest.bases.size() + oldest.log.size() != before;
    }
    if (has_changed && store()) remove_unnamed();
}

void Archive::drop_oldest_chain() {
    history_.chains.erase(history_.chains.begin());
    if (store()) remove_unnamed();
}

void Archive::drop_all() {
    history_.chains.clear();
    copies_.clear();
    if (!disk_.exists(path_)) return;
    const auto names = disk_.list(path_);
    if (names && std::ranges::none_of(*names, is_archive_entry)) return;
    (void)disk_.remove(path_in(path_, kChainsFileName));
    (void)disk_.sync_directory(path_);
    remove_unnamed();
    (void)disk_.remove(path_in(path_, kArchiveBreakName));
    if (names) (void)disk_.remove(path_);  // if it is a folder, and empty
}

Result<void> Archive::store() {
    Result<void> stored;
    if (!history_.chains.empty())
        stored = disk_.sync_directory(archive_folder(segments_.directory(), history_.chains.back().id));
    TORC_CRASH_POINT("archive.before_chains");
    // The notes have the hashes of passwords.
    if (stored)
        stored = replace_file(disk_, path_in(path_, kChainsFileName), encode_node_history(history_),
                              Readers::owner);
    if (stored) return {};
    log_warning("The retained log is removed: {}", stored.error().message);
    drop_all();
    return stored;
}

void Archive::remove_unnamed() {
    if (is_copying()) return;  // copy_step() calls this at its end
    for (const std::string& name : disk_.list(path_).value_or(std::vector<std::string>())) {
        const std::string folder = path_in(path_, name);
        if (is_archive_draft(name)) (void)disk_.remove(folder);
        if (!is_file_id(name)) continue;
        const auto files = disk_.list(folder);
        if (!files) continue;
        const auto chain = std::ranges::find(history_.chains, folder, [this](const Chain& it) {
            return archive_folder(segments_.directory(), it.id);
        });
        const bool is_named = chain != history_.chains.end();
        const std::vector<ChainFile> named = is_named ? chain->files() : std::vector<ChainFile>();
        for (const std::string& file : *files)
            if (is_own_file(file) && !std::ranges::binary_search(named, file, {}, &ChainFile::name))
                (void)disk_.remove(path_in(folder, file));
        if (!is_named) (void)disk_.remove(folder);
    }
}

uint64_t Archive::own_bytes() {
    if (history_.chains.empty()) return 0;
    std::set<uint64_t> segments, tables;  // that the directory has, or that are counted already
    for (const SegmentInfo& segment : segments_.list()) segments.insert(segment.id);
    for (const ManifestTable& table : segments_.tables()) tables.insert(table.id);
    uint64_t bytes = 0;
    const auto count = [&bytes](std::set<uint64_t>& seen, const auto& files) {
        for (const auto& file : files) bytes += seen.insert(file.id).second ? file.bytes : 0;
    };
    for (const Chain& chain : history_.chains) {
        count(segments, chain.log);
        for (const ChainBase& base : chain.bases) {
            count(segments, base.manifest.segments);
            count(tables, base.manifest.tables);
        }
        bytes += bytes_of_notes(chain.functions) + bytes_of_notes(chain.rings);
    }
    return bytes;
}

}  // namespace torc
