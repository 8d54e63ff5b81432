// The times that people type for `torc restore --at`. A moment that is accepted can be printed.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "tools/restore/moment.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    constexpr int64_t kNowMs = 1'772'373'720'000;
    const auto moment = parse_moment({reinterpret_cast<const char*>(data), size}, kNowMs);
    TORC_CHECK(!moment || !time_text(ms_of_lsn(*moment)).empty());
    return 0;
}
