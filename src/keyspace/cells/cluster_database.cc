#include "keyspace/cells/cluster_database.h"

#include "cluster/wire/cell_name.h"
#include "keyspace/cells/cell_keyspace.h"

namespace torc {

inline CellName ClusterDatabase::name_of(std::string_view key) const {
    return slot_ ? CellName(db_, key, *slot_) : cells_.colocation()->rules.name_of(db_, key);
}

const Colocation* ClusterDatabase::colocation() const {
    return cells_.colocation();
}

std::optional<Value> ClusterDatabase::look(std::string_view key, unsigned traces) {
    return cells_.look(name_of(key).view(), traces);
}

void ClusterDatabase::take(std::string_view key) {
    cells_.take(name_of(key).view());
}

void ClusterDatabase::put(std::string_view key, ValueType type, std::string_view bytes,
                          int64_t expire_at_ms) {
    cells_.put(name_of(key).view(), type, bytes, expire_at_ms);
}

void ClusterDatabase::put_incremented(std::string_view key, ValueType type, std::string_view bytes,
                                      int64_t expire_at_ms, std::string_view element) {
    cells_.put_incremented(name_of(key).view(), type, bytes, expire_at_ms, element);
}

void ClusterDatabase::put_field_expiries(std::string_view key, std::string_view bytes, int64_t expire_at_ms) {
    cells_.put_field_expiries(name_of(key).view(), bytes, expire_at_ms);
}

void ClusterDatabase::put_unannounced(std::string_view key, ValueType type, std::string_view bytes,
                                      int64_t expire_at_ms) {
    cells_.put_unannounced(name_of(key).view(), type, bytes, expire_at_ms);
}

std::span<char> ClusterDatabase::edit(std::string_view key) {
    return cells_.edit(name_of(key).view());
}

void ClusterDatabase::add(std::string_view key, int64_t amount, std::string_view result,
                          int64_t expire_at_ms) {
    cells_.add(name_of(key).view(), amount, result, expire_at_ms);
}

void ClusterDatabase::add_decimal(std::string_view key, long double amount, std::string_view result,
                                  int64_t expire_at_ms) {
    cells_.add_decimal(name_of(key).view(), amount, result, expire_at_ms);
}

bool ClusterDatabase::erase(std::string_view key) {
    return cells_.erase(name_of(key).view());
}

void ClusterDatabase::set_expiry(std::string_view key, int64_t at_ms) {
    cells_.set_expiry(name_of(key).view(), at_ms);
}

void ClusterDatabase::add_event(std::string_view key, std::string_view event) {
    cells_.add_event(name_of(key).view(), event);
}

void ClusterDatabase::note_dropped_field(std::string_view name) {
    cells_.note_dropped_field(name);
}

void ClusterDatabase::note_changed_field(std::string_view name) {
    cells_.note_changed_field(name);
}

bool ClusterDatabase::has_log() const {
    return cells_.has_log();
}

bool ClusterDatabase::is_followed() const {
    return cells_.is_followed();
}

void ClusterDatabase::note_for_replicas(std::span<const std::string_view> words) {
    cells_.note_for_replicas(words);
}

uint64_t ClusterDatabase::idle_seconds(std::string_view key) {
    return cells_.idle_seconds(name_of(key).view());
}

unsigned ClusterDatabase::frequency(std::string_view key) {
    return cells_.frequency(name_of(key).view());
}

void ClusterDatabase::set_idle_seconds(std::string_view key, uint64_t seconds) {
    cells_.set_idle_seconds(name_of(key).view(), seconds);
}

void ClusterDatabase::set_frequency(std::string_view key, unsigned frequency) {
    cells_.set_frequency(name_of(key).view(), frequency);
}

uint64_t ClusterDatabase::memory_usage(std::string_view key) {
    return cells_.memory_usage(name_of(key).view());
}

std::optional<std::string_view> ClusterDatabase::open_blind_additions(std::string_view key, ValueType type) {
    return cells_.open_blind_additions(name_of(key).view(), type);
}

void ClusterDatabase::note_push_to_front() {
    cells_.note_push_to_front();
}

Siblings ClusterDatabase::siblings(std::string_view key) {
    return cells_.siblings(name_of(key).view());
}

bool ClusterDatabase::put_resolved(std::string_view key, std::string_view token, ValueType type,
                                   std::string_view bytes, int64_t expire_at_ms) {
    return cells_.put_resolved(name_of(key).view(), token, type, bytes, expire_at_ms);
}

PageSet* ClusterDatabase::pages(std::string_view key, std::string_view record) {
    return cells_.pages(name_of(key).view(), record);
}

void ClusterDatabase::prepare_put(std::string_view key, std::string_view record, int64_t expire_at_ms) {
    cells_.prepare_put(name_of(key).view(), record, expire_at_ms);
}

void ClusterDatabase::rename(std::string_view from, std::string_view to) {
    cells_.rename(name_of(from).view(), name_of(to).view());
}

void ClusterDatabase::copy(std::string_view from, Keyspace& target, std::string_view to) {
    cells_.copy(name_of(from).view(), target, to);
}

unsigned ClusterDatabase::db() const {
    return cells_.shown_db(db_);
}

unsigned ClusterDatabase::databases() const {
    return cells_.databases();
}

Keyspace& ClusterDatabase::in_db(unsigned db) {
    return cells_.in_db(db);
}

uint64_t ClusterDatabase::size() const {
    return cells_.walk_of(db_).size();
}

uint64_t ClusterDatabase::expires() const {
    return cells_.walk_of(db_).expires();
}

void ClusterDatabase::flush(bool /*lazily*/) {
    cells_.flush_database(db_);
}

void ClusterDatabase::swap(unsigned a, unsigned b) {
    cells_.swap(a, b);
}

uint64_t ClusterDatabase::scan(uint64_t cursor, const Visit& visit) {
    return cells_.walk_of(db_).scan(cursor, visit);
}

void ClusterDatabase::scan_slot(SlotId slot, size_t max_keys, const Visit& visit) {
    cells_.walk_of(db_).scan_slot(slot, max_keys, visit);
}

std::optional<std::string_view> ClusterDatabase::random_key() {
    return cells_.walk_of(db_).random_key();
}

bool ClusterDatabase::unfinished() const {
    return cells_.unfinished();
}

void ClusterDatabase::narrow_walk(std::string_view pattern) {
    cells_.narrow_walk(pattern);
}

std::optional<Result<void>> ClusterDatabase::move_to_tables() {
    return cells_.move_to_tables();
}

}  // namespace torc
