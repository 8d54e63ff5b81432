// Page deltas as recovery reads them. Their checksums catch damage, but no bytes may lead outside the page.
//
//   [length of the key 1][key][value]
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "engine/format/page_delta.h"
#include "engine/index/page_replay.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    constexpr size_t kPageBytes = 100;
    if (size == 0 || data[0] >= size) return 0;
    const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
    DeltaPages names(bytes.substr(0, data[0]));
    DeltaReader reader(bytes.substr(data[0]));
    while (const auto name = names.next()) {
        const auto link = reader.next_page();
        if (!link) break;
        ReplayedPage page;
        page.record.reset(Record::create(name->bytes(), kPageType, std::string(kPageBytes, 'p'), kNoExpiry));
        page.has_delta = !link->is_first;
        page.link = link->value - 1;
        apply_page_delta(page, *link, reader);
        TORC_CHECK(page.record->key() == name->bytes() && page.record->value_size() <= kPageBytes + size);
    }
    return 0;
}
