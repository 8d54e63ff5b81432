// Changes: index and RAM at once, the log when the batch is committed.
#include <cstring>

#include "engine/index/record_ttl.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr size_t kKeptPending = 4096;  // places a batch keeps after a large command

}  // namespace

/// The record's copy in the log, or its change that still waits in the batch, is no longer the newest.
void Store::Impl::forget_log_copy(WriteBatch& batch, Shard& shard, Record* record, size_t logged_value_size) {
    if (__builtin_expect(record->dirty(), 0)) return forget_dirty(&batch, shard, record);
    const LogAddress address = record->address();
    if (record->pending()) {
        batch.pending_[address.units].record = nullptr;
        record->set_pending(false);
    } else if (address) {
        segments->remove_live(address, padded_size(record, logged_value_size));
        if (!logging()) unlogged_changes.store(true, std::memory_order_relaxed);
    } else {
        return;
    }
    record->set_address({});
}

/// The batch's last change is this record's.
void Store::Impl::note_logged(WriteBatch& batch, SpaceId db, SlotId slot, Record* record) {
    if (!logging()) return;
    record->set_pending(true);
    record->set_address({batch.pending_.size()});
    batch.pending_.push_back({record, static_cast<uint32_t>(batch.log_.size() - 1), db, slot});
    note_shard(batch, shard_of(slot));
}

/// A pending record changes once more: what it held so far needn't be written.
void Store::Impl::log_at_end(WriteBatch& batch, Record* record) {
    WriteBatch::Pending& pending = batch.pending_[record->address().units];
    if (pending.change == WriteBatch::kLater) return;
    // In the middle it stays, and the later one counts.
    if (pending.change + 1 == batch.log_.size()) batch.log_.drop_last();
    pending.change = WriteBatch::kLater;
    batch.later_bytes_ += padded_size(record);
}

/// The other record takes the place of this one, in the log as well.
void Store::Impl::move_record(WriteBatch& batch, const Where& w, uint64_t hash, Record* record, Record* moved) {
    moved->set_access(record->access());
    moved->set_address(record->address());
    moved->set_pinned(record->pinned());
    moved->set_pending(record->pending());
    if (record->pending()) batch.pending_[record->address().units].record = moved;
    if (record->dirty()) {
        moved->set_dirty(true);
        DirtyPage& page = w.shard.dirty.of(record);
        page.record = moved;
        if (page.in_batch != DirtyPage::kNotInBatch) batch.edited_[page.in_batch].record = moved;
    }
    replace_record(w, hash, record, moved);
}

void Store::Impl::log_tombstone(WriteBatch& batch, SpaceId db, const KeyRef& key) {
    if (!logging()) return;
    batch.log_.add_tombstone(db, key);
    note_shard(batch, key.shard());
}

void Store::begin(WriteBatch& batch, int64_t now_ms) {
    TORC_CHECK(batch.empty());
    batch.now_ms_ = now_ms;
    batch.touched_ = false;
}

void Store::go_on(WriteBatch& batch) {
    batch.touched_ = false;
}

Record* Store::put(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, ValueType type,
                   std::string_view value, int64_t expire_at_ms) {
    Impl& im = *impl_;
    const Impl::Where w = im.where(db, key.slot);
    if (__builtin_expect(old != nullptr && may_own_pages(old->type()), 0)) {
        const auto had = page_owner(old->type(), old->value());
        const auto has = page_owner(type, value);
        if (had && (!has || has->collection != had->collection)) condemn(batch, db, key.slot, *had);
    }
    if (im.has_tables()) im.supersede(db, key, old, old == nullptr ? Impl::Change::insertion : Impl::Change::update);
    const bool expires = expire_at_ms != kNoExpiry;
    const int64_t old_expiry = old != nullptr ? old->expire_at_ms() : kNoExpiry;
    const int64_t due_ms = first_expiry_ms(type, value, expire_at_ms);
    const int64_t old_due_ms = due_ms != kNoExpiry && old != nullptr ? first_expiry_ms(*old) : kNoExpiry;
    if (expires && expires_by_fields(type, value, expire_at_ms)) w.part.expires_by_fields.add(1);
    if (old_expiry != kNoExpiry && expires_by_fields(*old)) w.part.expires_by_fields.add(-1);
    Record* record = old;
    batch.touched_ = true;
    const bool again = old != nullptr && old->pending();
    // Before the record is written: encoding reads key and value, and reading what was just stored stalls
    // until the record's lines, which are seldom in the cache, have taken it.
    if (again)
        im.log_at_end(batch, old);
    else if (im.logging())
        batch.log_.add_put(db, key, type, value, expire_at_ms);
    if (old == nullptr) {
        record = Record::create(key.bytes, type, value, expire_at_ms);
        record->set_access(im.fresh_access(batch.now_ms_));
        im.change_index(w, [&](HashIndex::Context& context) {
            w.table.insert(key.hash, IndexEntry::resident(record), context);
        });
        im.account_record(w, record, +1);
        w.part.keys.add(1);
    } else {
        if (im.lrm.load(std::memory_order_relaxed)) old->set_access(lru_access(batch.now_ms_));
        if (!again) im.forget_log_copy(batch, w.shard, old, old->value_size());
        if (old->has_expiry() == expires && old->assign_in_place(value)) {
            old->set_type(type);
            if (expires) old->set_expire_at_ms(expire_at_ms);
        } else {
            // Created before the old one goes: key and value may be views of it.
            record = Record::create(key.bytes, type, value, expire_at_ms);
            old->set_pinned(false);
            im.move_record(batch, w, key.hash, old, record);
        }
    }
    if (expires != (old_expiry != kNoExpiry)) w.part.expires.add(expires ? 1 : -1);
    if (due_ms != kNoExpiry && (old_due_ms == kNoExpiry || due_ms < old_due_ms))
        im.note_expiry(w.shard, db, key.slot, key.hash, due_ms);
    if (!again) im.note_logged(batch, db, key.slot, record);
    return record;
}

void Store::touch_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                        size_t size_before) {
    Impl& im = *impl_;
    batch.touched_ = true;
    if (record->pending()) return im.log_at_end(batch, record);
    if (im.has_tables()) im.supersede(db, key, record, Impl::Change::update);
    im.forget_log_copy(batch, im.shards[key.shard()], record, size_before);
    im.note_logged(batch, db, key.slot, record);
    if (!im.logging()) return;
    batch.pending_.back().change = WriteBatch::kLater;
    batch.later_bytes_ += Impl::padded_size(record);
}

Record* Store::splice_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t offset,
                            size_t removed, size_t added) {
    if (record->splice_in_place(offset, removed, added)) return record;
    Impl& im = *impl_;
    const Impl::Where w = im.where(db, key.slot);
    const std::string_view old = record->value();
    const std::string_view no_bytes_yet(nullptr, old.size() - removed + added);
    Record* const moved = Record::create(record->key(), record->type(), no_bytes_yet, record->expire_at_ms());
    char* const to = moved->mutable_value();
    const std::string_view tail = old.substr(offset + removed);
    if (offset != 0) std::memcpy(to, old.data(), offset);
    if (!tail.empty()) std::memcpy(to + offset + added, tail.data(), tail.size());
    im.move_record(batch, w, key.hash, record, moved);
    return moved;
}

Record* Store::mark_edited(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record) {
    // A record with long lengths can't show the mark, so copying it would gain nothing.
    const size_t key_size = record->key_size(), value_size = record->value_size();
    const bool is_long =
        Record::size_for(key_size, value_size, false) > Record::kHeader + key_size + value_size;
    if (is_long || record->edited()) return record;
    Record* const moved =
        Record::create(record->key(), record->type(), record->value(), record->expire_at_ms(), true);
    impl_->move_record(batch, impl_->where(db, key.slot), key.hash, record, moved);
    return moved;
}

Record* Store::set_expiry(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                          int64_t expire_at_ms) {
    return put(batch, db, key, record, record->type(), record->value(), expire_at_ms);
}

void Store::Impl::remove_entry(const Where& w, uint64_t hash, HashIndex::Place place) {
    TORC_CHECK(place != nullptr);
    change_index(w, [&](HashIndex::Context& context) { w.table.erase(hash, place, context); });
    w.part.keys.add(-1);
}

void Store::erase(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, Removal why) {
    Impl& im = *impl_;
    const Impl::Where w = im.where(db, key.slot);
    batch.touched_ = true;
    if (const auto owner = page_owner(record->type(), record->value()); owner && why != Removal::moved)
        condemn(batch, db, key.slot, *owner);
    if (im.has_tables()) im.supersede(db, key, record, Impl::Change::deletion);
    im.forget_log_copy(batch, w.shard, record, record->value_size());
    im.log_tombstone(batch, db, key);
    im.remove_entry(w, key.hash, Impl::place_of(w.table, key.hash, record));
    if (record->has_expiry()) w.part.expires.add(-1);
    if (expires_by_fields(*record)) w.part.expires_by_fields.add(-1);
    im.account_record(w, record, -1);
    if (why == Removal::expired) w.shard.expired.add(1);
    if (why == Removal::evicted) w.shard.evicted.add(1);
    Record::destroy(record);
}

bool Store::erase_cold(WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                       const StoredRecord& stored, Removal why) {
    Impl& im = *impl_;
    if (address.is_in_table()) {
        if (!im.erase_from_table(*this, batch, db, key, address, stored)) return false;
        if (why == Removal::expired) im.shards[key.shard()].expired.add(1);
        return true;
    }
    if (!im.exists(db, key.slot)) return false;
    const Impl::Where w = im.where(db, key.slot);
    const HashIndex::Place place = Impl::place_of(w.table, key.hash, address);
    if (place == nullptr) return false;
    batch.touched_ = true;
    if (const auto owner = page_owner(stored.type, stored.value)) condemn(batch, db, key.slot, *owner);
    if (im.has_tables()) im.supersede(db, key, nullptr, Impl::Change::deletion);
    im.log_tombstone(batch, db, key);
    if (!im.logging()) im.unlogged_changes.store(true, std::memory_order_relaxed);
    im.remove_entry(w, key.hash, place);
    im.segments->remove_live(address, stored.padded_size);
    if (stored.expire_at_ms != kNoExpiry) w.part.expires.add(-1);
    if (expires_by_fields(stored.type, stored.value, stored.expire_at_ms)) w.part.expires_by_fields.add(-1);
    if (why == Removal::expired) w.shard.expired.add(1);
    return true;
}

/// What was changed in place, or more than once: each as it is now.
void Store::Impl::encode_rest(WriteBatch& batch) {
    for (WriteBatch::Pending& pending : batch.pending_) {
        const Record* const record = pending.record;
        if (record == nullptr || pending.change != WriteBatch::kLater) continue;
        const KeyRef key{record->key(), 0, pending.slot};
        pending.change = static_cast<uint32_t>(
            batch.log_.add_put(pending.db, key, record->type(), record->value(), record->expire_at_ms()));
    }
}

Lsn Store::commit(WriteBatch& batch) {
    Impl& im = *impl_;
    if (batch.empty()) return 0;
    if (batch.edited_count_ != 0) encode_deltas(batch);
    if (batch.later_bytes_ != 0) im.encode_rest(batch);
    // Edits of a page may have cancelled each other out.
    const Lsn lsn = batch.log_.empty() ? 0 : im.log->append(batch.log_, batch.now_ms_);
    for (const WriteBatch::Pending& pending : batch.pending_) {
        if (pending.record == nullptr) continue;
        const LogBatch::Change& change = batch.log_.change(pending.change);
        pending.record->set_pending(false);
        pending.record->set_address(change.address);
        im.segments->add_live(change.address, change.size);
    }
    if (lsn != 0)
        for (const ShardId shard : batch.shards_) im.shards[shard].lsn.store(lsn, std::memory_order_relaxed);
    batch.log_.clear();
    batch.pending_.clear();
    if (batch.pending_.capacity() > kKeptPending) batch.pending_.shrink_to_fit();
    batch.shards_.clear();
    batch.later_bytes_ = 0;
    return lsn;
}

bool Store::relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to, uint32_t padded) {
    Impl& im = *impl_;
    if (!im.exists(db, slot)) return false;
    const bool found = im.where(db, slot).table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
        if (entry.is_cold()) {
            if (entry.address() != from) return false;
            HashIndex::replace(place, IndexEntry::cold(to));
            return true;
        }
        if (entry.record()->dirty()) {
            LogAddress& image = im.shards[shard_of(slot)].dirty.of(entry.record()).image;
            if (image != from) return false;
            image = to;
            return true;
        }
        if (entry.record()->pending() || entry.record()->address() != from) return false;
        entry.record()->set_address(to);
        return true;
    });
    if (!found) return false;
    if (ShardTier& tier = im.tables.tier(shard_of(slot)); im.has_tables() && tier.merge != nullptr) {
        const LogAddress origin = tier.origin_of(from);
        tier.merge->origins[to.units] = origin.units;
    }
    im.segments->add_live(to, padded);
    im.segments->remove_live(from, padded);
    return true;
}

bool Store::refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) const {
    Impl& im = *impl_;
    if (!im.exists(db, slot)) return false;
    return im.where(db, slot).table.match(hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold()) return entry.address() == address;
        if (entry.record()->dirty()) return im.shards[shard_of(slot)].dirty.of(entry.record()).image == address;
        return !entry.record()->pending() && entry.record()->address() == address;
    });
}

}  // namespace torc
