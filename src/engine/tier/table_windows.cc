#include "engine/tier/table_windows.h"

#include <algorithm>
#include <bit>
#include <optional>

#include "engine/tier/table_address.h"

namespace torc {
namespace {

constexpr uint64_t kWindowBytes = uint64_t{16} * 1024;
constexpr uint64_t kMaxWindowEntries = 128;
constexpr size_t kLargestWindowValue = 4096;

}  // namespace

TableRange TableWindows::range_at(const ShardTable& table, const TablePoint& point, uint64_t entries) {
    const uint64_t pieces = std::max<uint64_t>(table.entries(point.slot, point.space) / entries, 1);
    const unsigned depth = std::min(static_cast<unsigned>(std::bit_width(pieces)) - 1, 64 - kTableOffsetBits);
    const uint64_t within = UINT64_MAX >> depth;
    return {{point.slot, point.space, point.position & ~within},
            {point.slot, point.space, point.position | within}};
}

TableRange TableWindows::range_at(const ShardTable& table, const TablePoint& point) {
    const Table* const file = table.file().get();
    const uint64_t raw_bytes = file == nullptr ? 0 : file->footer().raw_bytes;
    const uint64_t entries = raw_bytes == 0 ? 1 : kWindowBytes * file->entries() / raw_bytes;
    return range_at(table, point, std::clamp<uint64_t>(entries, 1, kMaxWindowEntries));
}

std::shared_ptr<const TableWindow> TableWindows::cached(const ShardTable& table,
                                                        const TablePoint& point) const {
    const std::lock_guard guard(mutex_);
    for (size_t age = 1; age <= kWindows; ++age) {
        const auto& window = windows_[(oldest_ + kWindows - age) % kWindows];
        if (window != nullptr && window->generation == table.generation() && window->range.contains(point))
            return window;
    }
    return nullptr;
}

Result<std::shared_ptr<const TableWindow>> TableWindows::get(const ShardTable& table,
                                                             const TablePoint& point) {
    if (auto window = cached(table, point)) return window;
    auto window = std::make_shared<TableWindow>();
    window->generation = table.generation();
    window->range = range_at(table, point);
    const auto is_complete = table.read(window->range, [&](const TableEntry& entry, LogAddress address) {
        TableWindow::Entry kept{entry, address, entry.value.size() <= kLargestWindowValue};
        if (!kept.has_value) kept.entry.value = {};
        window->bytes.append(kept.entry.key.bytes).append(kept.entry.value);
        window->entries.push_back(kept);
    });
    if (!is_complete) return fail(is_complete.error());
    window->is_complete = *is_complete;
    std::string_view rest = window->bytes;
    for (TableWindow::Entry& kept : window->entries) {
        for (std::string_view* text : {&kept.entry.key.bytes, &kept.entry.value}) {
            *text = rest.substr(0, text->size());
            rest.remove_prefix(text->size());
        }
    }
    const std::lock_guard guard(mutex_);
    windows_[oldest_] = window;
    oldest_ = (oldest_ + 1) % kWindows;
    return window;
}

Result<StoredRecord> TableWindows::read(const ShardTable& table, LogAddress address) const {
    if (!table_address::has_generation(address, table.generation()))
        return fail(ErrorKind::corrupt, "an address points to a table that was replaced");
    const TablePoint first = table_address::point_of(address);
    if (table_address::is_of_failed_read(address)) {
        // The walk has missed entries, even if the disk works by now. This read only learns the reason.
        const auto again = table.read(range_at(table, first), [](const TableEntry&, LogAddress) {});
        return fail(ErrorKind::io,
                    again ? table_file_name(table.listing().id) + ": a read failed" : again.error().message);
    }
    if (const auto window = cached(table, first)) {
        const auto kept =
            std::ranges::lower_bound(window->entries, address.units, {},
                                     [](const TableWindow::Entry& one) { return one.address.units; });
        if (kept != window->entries.end() && kept->address == address && kept->has_value)
            return table.stored(kept->entry);
    }
    std::optional<StoredRecord> found;
    const TablePoint last{first.slot, first.space, first.position | (kLargestTableBytes - 1)};
    const auto done = table.read({first, last}, [&](const TableEntry& entry, LogAddress at) {
        if (at == address) found = table.stored(entry);
    });
    if (!done) return fail(done.error());
    if (!found) return fail(ErrorKind::corrupt, table_file_name(table.listing().id) + ": a block is damaged");
    return std::move(*found);
}

}  // namespace torc
