#include "node/peers/cell_feed/cell_dump.h"

#include <memory>
#include <utility>

#include "export/field_expiry.h"
#include "export/stored_value.h"
#include "repl/paged/paged_cell.h"
#include "types/large_string.h"

namespace torc {

std::optional<std::string> dump_cell(const CellView& cell, const std::optional<FrozenValue>& pages,
                                     const CellDumpTerms& terms) {
    constexpr int64_t kBeforeAnyExpiry = 0;
    std::string scratch;
    StoredKey key{.type = cell.type(), .value = cell.value(scratch)};
    std::optional<DumpedKey> dumped;
    if (pages) {
        if (key.type == ValueType::string) key.type = kLargeString;
        const std::unique_ptr<ReadOnlyPages> all = pages->pages();
        CellPages parts(*all);
        dumped = dump_stored(key, &parts.elements, kBeforeAnyExpiry, terms.compress);
    } else {
        dumped = dump_stored(key, nullptr, kBeforeAnyExpiry, terms.compress);
    }
    if (!dumped) return std::nullopt;
    if (terms.field_expiry) return std::move(dumped->payload);
    return without_field_expiry(std::move(dumped->payload));
}

}  // namespace torc
