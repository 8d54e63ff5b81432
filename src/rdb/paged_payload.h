// Writes a string in pages into a payload without a copy of all its bytes.
//
// A reserved Bloom filter, or a bitmap with one high bit, may have 512 MB of zeros that take almost no
// memory. So a long string is compressed piece by piece, even if compression is off. LZF has no header and no
// end mark, so the pieces together are one LZF string.
//
// The exceptions of the pages pass through.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "types/large_string.h"

namespace torc {

/// As append_string() of payload_codec.h, for the bytes [first, end). Not for a string in one page.
void append_paged_string(std::string& out, const LargeString& text, uint64_t first, uint64_t end,
                         bool compress);
/// As dump_string() of dump_payload.h, for any LargeString.
std::string dump_paged_string(PageSet& pages, std::string_view record, bool compress);

}  // namespace torc
