// Table files as the reader sees them. Checksums catch damage, but no bytes may make the reader crash or
// hang.
//
// The input is a file without its locators: frames, of which the last is the footer. Their checksums are
// corrected here, or no change would get past them.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "engine/table/table_frame.h"
#include "engine/table/table_verifier.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

constexpr uint64_t kId = 1;
constexpr uint64_t kLargestBlock = 1 << 20;  // a real file may ask for more memory than the fuzzer allows

std::string file_of(std::string_view frames, const TableFiles& files) {
    std::string file(kTableLocatorBytes, '\0');
    TableLocator locator{.identity = files.identity(kId)};
    for (uint64_t size; (size = announced_table_frame_size(frames)) != 0 && size <= frames.size();) {
        locator.footer_offset = file.size();
        locator.footer_bytes = size;
        append_moved_table_frame(file, frames.substr(0, size), files.checksum_seed(kId), file.size());
        frames.remove_prefix(size);
    }
    return file + encode_table_locator(locator);
}

void read_entries(const std::shared_ptr<Table>& table) {
    TableBuffer buffer;
    TableCursor cursor(table, {}, 100);
    while (const TableEntry* entry = cursor.next().value()) {
        TORC_CHECK(entry->key.shard() == table->footer().shard);
        TORC_CHECK(table->find(entry->space, entry->key, buffer).has_value());
        table->try_find(entry->space, entry->key, buffer);
        TORC_CHECK(table->block_end(entry->point()).value_or(UINT64_MAX) >= entry->point().position);
    }
    for (const TableRange& range : cursor.damage()) TORC_CHECK(range.first <= range.last);
    for (const TableRun& run : table->footer().runs) {
        TORC_CHECK(table->find(run.space, {"", run.entries, run.slot}, buffer).has_value());
    }
}

void read_due_times(const std::shared_ptr<Table>& table) {
    TableDueCursor cursor(table);
    std::vector<TableDue> lines;
    while (cursor.next_due_ms() != kNoExpiry) (void)cursor.take(cursor.next_due_ms(), 3, lines);
    for (const TableDue& line : lines) TORC_CHECK(shard_of(line.slot) == table->footer().shard);
}

}  // namespace
}  // namespace torc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    SimDisk disk;
    disk.set_cache_hits(1);
    TORC_CHECK(disk.make_directory("data").has_value());
    TableFiles files(disk, {.directory = "data"});
    const std::string file = file_of({reinterpret_cast<const char*>(data), size}, files);
    TORC_CHECK(replace_file(disk, files.path_of(kId), file).has_value());
    const auto table = Table::open(files, kId);
    if (!table || (*table)->footer().largest_raw_block > kLargestBlock) return 0;
    read_entries(*table);
    read_due_times(*table);
    TORC_CHECK(!TableVerifier(*table).step(UINT64_MAX).value());
    return 0;
}
