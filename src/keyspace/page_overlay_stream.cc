// Commands that go through more pages than fit into memory (types/common/page_stream.h).
//
// Such a command first fetches pages as any other does. Once those fill an eighth of maxmemory, it reads the
// rest in place, and unloads them again window by window.
//
// Changed pages can't be unloaded, because a command's changes reach the log in one frame. When they become
// too many, the value is copied to a draft (page_draft.h).
// The command goes on in the draft, whose pages are logged and unloaded window by window. Its last frame
// gives the key the draft and condemns the old pages, so the command is still atomic.
#include <algorithm>
#include <utility>

#include "keyspace/cold_fetch.h"
#include "keyspace/key_refused.h"
#include "keyspace/keyspace.h"
#include "keyspace/page_draft.h"
#include "keyspace/page_overlay.h"
#include "keyspace/stored_pages.h"

namespace torc {
namespace {

// As parts of maxmemory: the pages that are fetched before streaming begins, and those of one window.
constexpr uint64_t kFetchedShare = 8, kWindowShare = 32;
constexpr uint64_t kMostWindowBytes = 16 << 20;
constexpr uint64_t kBesideStreamedPage = 64;  // its record's header, its name and the note of it
constexpr uint64_t kBesideChangedPage = 512;  // what it takes to undo its changes, about

constexpr std::string_view kResultTooLarge = "OOM the result of this command is larger than 'maxmemory'";
constexpr std::string_view kNoRoomForDraft =
    "OOM this command changes more of a value than 'maxmemory' allows, and the disk takes no copy of it";

}  // namespace

class PageOverlay::Stream {
  public:
    explicit Stream(PageOverlay& overlay)
        : overlay_(overlay),
          store_(overlay.store_),
          maxmemory_(store_.maxmemory()),
          window_bytes_(std::min(maxmemory_ / kWindowShare, kMostWindowBytes)) {}

    /// True for a command that runs by itself on a single server. The changes of an EXEC or a script must
    /// stay undoable step by step, and a cluster's replicas repeat changes in the same pages.
    bool stands_alone() const { return !overlay_.cold.read_in_place && !overlay_.is_on_cluster; }

    void open(StreamedSet& set, std::string_view changed_key) {
        is_open_ = true;
        result_bytes_ = 0;
        changed_ = changed_key.data() != nullptr && stands_alone() ? &set : nullptr;
        key_ = changed_key;
        if (changed_ != nullptr && overlay_.cold.fetch != nullptr) adopt_fetched_pages(set);
    }
    /// The command stands alone.
    void open_in_draft(StreamedSet& set, std::string_view key, PageNumber bound, PageNumber new_bound) {
        open(set, key);
        if (!draft_) move_to_draft(bound);
        draft_->cover(new_bound);
    }
    void close() { is_open_ = false; }

    void note_read(StreamedSet& set, PageNumber page, size_t bytes) {
        if (!is_open_) return;
        read_.emplace_back(&set, page);
        read_bytes_ += bytes + kBesideStreamedPage;
    }

    void hold(size_t bytes) {
        result_bytes_ += bytes;
        if (result_bytes_ > maxmemory_ && stands_alone()) refuse(kResultTooLarge);
    }

    void pass() {
        const uint64_t most_changed_bytes = draft_ ? window_bytes_ : maxmemory_ / kFetchedShare;
        if (!is_open_ || (read_bytes_ <= window_bytes_ && undo_bytes() <= most_changed_bytes)) return;
        unload_read_pages();
        if (changed_ != nullptr && draft_)
            write_changes(changed_->take_changes());
        else if (changed_ != nullptr && changed_bytes_ + undo_bytes() > most_changed_bytes)
            move_to_draft_if_worth();
        overlay_.renew_caches();
    }

    /// Makes the draft: the set's pages with the command's changes so far. `replaces`: the old pages won't be
    /// used again, so they are unloaded.
    uint64_t make_draft(StreamedSet& from, PageNumber bound, DbId db, const KeyRef& key, bool replaces) {
        draft_.emplace(store_, db, key, overlay_.now_ms_).cover(bound);
        const StoredPages stored(store_, from.slot_, from.collection_, nullptr, static_cast<DbId>(from.db_));
        for (PageNumber page = 0; page < bound; ++page) {
            if (!from.is_changed(page)) {
                PageCopy copy = stored.copy(page);
                if (copy.state == PageCopy::State::damaged) throw PageIsDamaged{};
                if (copy.state == PageCopy::State::found) draft_->set(page, std::move(copy.bytes));
                if (replaces) unload_unless_changed(from, page);
            } else if (from.is_at_hand(page)) {
                draft_->set(page, std::string(from.read(page)));
            }
            if (draft_->unwritten_bytes() > window_bytes_) write_draft();
        }
        write_draft();
        return draft_->collection();
    }

    void finish(bool is_stored) {
        if (draft_) draft_->finish(overlay_.batch_, is_stored);
    }

  private:
    /// Takes the command back, which ends this object.
    [[noreturn]] void refuse(std::string_view error) {
        overlay_.drop();
        throw KeyRefused{error};
    }

    /// Buffers grow by doubling, so they may take twice their contents.
    uint64_t undo_bytes() const {
        if (changed_ == nullptr) return 0;
        return 2 * (overlay_.replaced_.size() + overlay_.splices_.size() * sizeof(Splice)) +
               (draft_ ? overlay_.open_changes_ * kBesideChangedPage : 0);
    }

    /// The pages that were fetched before streaming began leave memory with the first window.
    void adopt_fetched_pages(StreamedSet& set) {
        for (const ColdFetch::Pin& pin : overlay_.cold.fetch->pins()) {
            if (pin.db != set.db_ || load_le<uint64_t>(pin.name.data()) != set.collection_) continue;
            store_.unpin(pin.db, make_key_ref(pin.name, pin.slot, store_.hash_seed()));
            read_.emplace_back(&set, load_le<PageNumber>(pin.name.data() + sizeof set.collection_));
        }
    }

    /// Returns the memory that a changed page keeps, and 0 for any other.
    size_t unload_unless_changed(StreamedSet& set, PageNumber page) {
        const PageName name(set.collection_, page);
        Record* const record = store_.lookup(set.db_, name.ref(set.slot_, store_.hash_seed())).record;
        if (record == nullptr) return 0;
        if (set.is_changed(page)) return record->value_size() + kBesideChangedPage;
        store_.unload(set.db_, set.slot_, record);
        return 0;
    }

    void unload_read_pages() {
        for (const auto& [set, page] : read_) changed_bytes_ += unload_unless_changed(*set, page);
        read_.clear();
        read_bytes_ = 0;
    }

    /// A draft costs a copy of the whole value. A change to a small part of a huge one may fill maxmemory
    /// instead.
    void move_to_draft_if_worth() {
        const Record& root = *store_.lookup(database_of_key(), make_key_ref(key_, store_.hash_seed())).record;
        PageNumber bound = page_owner(root.type(), root.value())->bound;
        if (changed_bytes_ + undo_bytes() < maxmemory_ && overlay_.open_changes_ < bound / 256) return;
        while (changed_->is_changed(bound)) ++bound;  // pages that the command has added
        move_to_draft(bound);
    }

    DbId database_of_key() const {
        const auto moved = store_.moved_keys().find(changed_->collection_);
        return moved ? moved->place.db : static_cast<DbId>(changed_->db_);
    }

    void move_to_draft(PageNumber bound) {
        const DbId db = database_of_key();
        const KeyRef key = make_key_ref(key_, store_.hash_seed());
        const uint64_t collection = make_draft(*changed_, bound, db, key, true);
        overlay_.undo_step();  // a command that stands alone is one step
        if (overlay_.open_changes_ == 0) overlay_.forget_changes();
        for (PageNumber page = 0; page < bound; ++page) unload_unless_changed(*changed_, page);
        changed_->aim(db, key.slot, collection);
    }

    void write_changes(const StreamedSet::Changes& changes) {
        if (!changes.empty()) draft_->cover(changes.rbegin()->first + 1);
        for (const auto& [page, bytes] : changes) {
            draft_->set(page, bytes);
            if (draft_->unwritten_bytes() > window_bytes_) write_draft();
        }
        write_draft();
    }

    void write_draft() {
        if (!draft_->write()) refuse(kNoRoomForDraft);
    }

    PageOverlay& overlay_;
    Store& store_;
    const uint64_t maxmemory_, window_bytes_;
    bool is_open_ = false;
    std::vector<std::pair<StreamedSet*, PageNumber>> read_;  // from disk, in this window
    uint64_t read_bytes_ = 0;
    uint64_t changed_bytes_ = 0;  // of pages that earlier windows could not unload
    uint64_t result_bytes_ = 0;
    StreamedSet* changed_ = nullptr;  // the set that may move to a draft, and its key
    std::string key_;
    std::optional<PageDraft> draft_;
};

void PageOverlay::StreamDeleter::operator()(Stream* stream) const {
    delete stream;
}

bool PageOverlay::reads_some_in_place() const {
    return cold.fetch != nullptr && cold.fetch->reads_in_place != 0;
}

/// Nothing of the command has reached the store so far.
bool PageOverlay::may_run_anew() const {
    return !cold.read_in_place && !batch_.is_touched() && !reads_some_in_place() && stream_ == nullptr;
}

/// Returns false while the command should fetch pages in the usual way, or needs none.
bool PageOverlay::start_streaming(const StreamedSet& set) {
    if (stream_ != nullptr) return true;
    const bool may_fetch = !cold.read_in_place && !batch_.is_touched();
    if (may_fetch && cold.fetch == nullptr) return false;
    const uint64_t maxmemory = store_.maxmemory();
    if (maxmemory == 0 || !store_.log_enabled() || !store_.has_cold(set.db_, shard_of(set.slot_)))
        return false;
    if (may_fetch && cold.fetch->page_bytes < maxmemory / kFetchedShare) return false;
    if (cold.fetch != nullptr) cold.fetch->reads_in_place = 0;  // those would be pinned
    stream_.reset(new Stream(*this));
    return true;
}

void PageOverlay::note_streamed(StreamedSet& set, PageNumber page, size_t bytes) {
    stream_->note_read(set, page, bytes);
}

void PageOverlay::finish_streaming(bool is_stored) {
    stream_->finish(is_stored);
    stream_.reset();
}

std::optional<uint64_t> PageOverlay::copy_in_steps(PageSet& from, PageNumber bound, DbId db,
                                                   const KeyRef& key) {
    auto& set = static_cast<StreamedSet&>(from);
    if (cold.read_in_place || is_on_cluster || !start_streaming(set)) return std::nullopt;
    return stream_->make_draft(set, bound, db, key, false);
}

bool PageOverlay::StreamedSet::begin_stream(std::string_view changed_key) {
    if (!overlay_.start_streaming(*this)) return false;
    overlay_.stream_->open(*this, changed_key);
    return true;
}

bool PageOverlay::StreamedSet::begin_growth(std::string_view key, PageNumber bound, PageNumber new_bound) {
    constexpr PageNumber kMinGrowthFactor = 4;  // a draft begins with a copy of the present pages
    const uint64_t maxmemory = overlay_.store_.maxmemory();
    if (maxmemory == 0 || !overlay_.store_.log_enabled() || overlay_.cold.read_in_place ||
        overlay_.is_on_cluster)
        return false;
    if (new_bound / kMinGrowthFactor < bound ||
        (new_bound - bound) * kBesideChangedPage <= maxmemory / kWindowShare)
        return false;
    if (overlay_.cold.fetch != nullptr) overlay_.cold.fetch->reads_in_place = 0;  // those would be pinned
    if (overlay_.stream_ == nullptr) overlay_.stream_.reset(new Stream(overlay_));
    overlay_.stream_->open_in_draft(*this, key, bound, new_bound);
    return true;
}

void PageOverlay::StreamedSet::end_stream() {
    if (overlay_.stream_ != nullptr) overlay_.stream_->close();
}

void PageOverlay::StreamedSet::hold(size_t bytes) {
    overlay_.stream_->hold(bytes);
}

void PageOverlay::StreamedSet::pass() {
    if (__builtin_expect(overlay_.stream_ != nullptr, 0)) overlay_.stream_->pass();
}

}  // namespace torc
