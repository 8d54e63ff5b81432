// Records of collections, as peers send them; pages of hashes, sets, sorted sets and lists are read by the
// same code. What the check lets pass can be taken apart and put together again.
//
//   [which sample 1]([offset 2][byte 1])...     changes of a sound record, since chance alone makes none
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "tests/types/sample_records.h"
#include "types/elements.h"
#include "types/record_check.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    static const std::vector<SampleRecord> samples = sample_records();
    if (size == 0) return 0;
    const SampleRecord& sample = samples[data[0] % samples.size()];
    std::vector<char> bytes(sample.record.begin(), sample.record.end());  // of its exact size
    for (size_t at = 1; at + 3 <= size; at += 3) {
        const char* const change = reinterpret_cast<const char*>(data) + at;
        bytes[load_le<uint16_t>(change) % bytes.size()] = change[2];
    }
    const std::string_view record(bytes.data(), bytes.size());
    if (!is_sound_record(sample.type, record)) return 0;
    const Elements elements(sample.type, record);
    const std::string again = record_of_elements(sample.type, elements.all(), false);
    TORC_CHECK(Elements(sample.type, again).size() <= elements.size());  // fields may have expired
    return 0;
}
