#include "keyspace/cells/flush_mark.h"

#include <string>

#include "cluster/wire/cell_name.h"
#include "engine/store.h"
#include "keyspace/keyspace.h"

namespace torc {
namespace {

constexpr std::string_view kFlushWord = "flush";
static_assert(kCellNameMarker.size() + kFlushWord.size() == kCellNameHeaderBytes,
              "a shorter name could be a key of database 0");

}  // namespace

void log_flush_mark(Store& store, const FlushMark& mark, int64_t now_ms) {
    if (!store.log_enabled()) return;
    std::string name(kCellNameMarker);
    name += kFlushWord;
    if (mark.db) name += static_cast<char>(*mark.db);
    LogBatch batch;
    batch.add_tombstone(0, make_key_ref(name, store.hash_seed()));
    store.log().append(batch, now_ms);
}

std::optional<FlushMark> parse_flush_mark(std::string_view name) {
    if (!has_cell_name_header(name) || !name.substr(kCellNameMarker.size()).starts_with(kFlushWord))
        return std::nullopt;
    if (name.size() == kCellNameHeaderBytes) return FlushMark{};
    return FlushMark{static_cast<DbId>(name[kCellNameHeaderBytes])};
}

}  // namespace torc
