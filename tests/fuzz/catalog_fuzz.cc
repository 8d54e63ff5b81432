// The catalog of a backup, and all that is computed from one. The input is the catalog's body: it gets a
// valid envelope, so that the checksum doesn't stop the fuzzer.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "engine/archive/envelope.h"
#include "tools/backup/backup_files.h"
#include "tools/backup/catalog.h"
#include "tools/backup/chain_plan.h"
#include "tools/backup/moments.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    const std::string_view body(reinterpret_cast<const char*>(data), size);
    (void)decode_catalog(body, "");
    (void)decode_node_history(wrap_in_envelope("TORCCHNS", body), "");
    auto catalog = decode_catalog(wrap_in_envelope("TORCCTLG", body), "");
    if (!catalog) return 0;
    TORC_CHECK(decode_catalog(encode_catalog(*catalog), "") == *catalog);
    for (const CatalogChain& entry : catalog->chains)
        for (const auto& [name, checksum] : entry.checksums)
            TORC_CHECK(parse_stored_name(stored_name(name, checksum)) == std::pair(name, checksum));
    const std::vector<TimeWindow> windows = restorable_windows(*catalog);
    for (const TimeWindow& window : windows) {
        TORC_CHECK(moment_at(*catalog, window.from_ms) && moment_at(*catalog, window.until_ms));
        TORC_CHECK(!moment_at(*catalog, window.until_ms + 1) && !iso_time(window.until_ms).empty());
    }
    prune_catalog(*catalog, INT64_MAX);
    TORC_CHECK(windows.empty() || moment_at(*catalog, windows.back().until_ms));
    return 0;
}
