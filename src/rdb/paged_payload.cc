#include "rdb/paged_payload.h"

#include <algorithm>
#include <string_view>

#include "base/bytes/lzf.h"
#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"

namespace torc {
namespace {
namespace paged_payload_cc {

/// Up to this size a string is copied, and gets the same bytes as in Redis.
constexpr uint64_t kMaxCopiedBytes = 4 << 20;
constexpr uint64_t kPieceBytes = 256 << 10;
constexpr char kLzfMark = '\xc3';

/// Brings all pages into memory before any is compressed, because a page that is only on disk restarts the
/// command. Each restart fetches a quarter more pages, so there are few restarts.
void fetch_all(PageSet& pages, uint64_t first, uint64_t end) {
    constexpr PageNumber kMinFetched = 256;
    const auto last = static_cast<PageNumber>((end - 1) / LargeString::kPageBytes);
    auto page = static_cast<PageNumber>(first / LargeString::kPageBytes);
    try {
        for (; page <= last; ++page) pages.read(page);
    } catch (...) {
        const PageNumber until = std::min(last, page + std::max(kMinFetched, page / 4));
        while (++page <= until) pages.fetch_too(page);
        throw;
    }
}

/// Returns false, with nothing appended, if that saves nothing.
bool append_compressed(std::string& out, const LargeString& text, uint64_t first, uint64_t end) {
    const size_t begin = out.size();
    std::string previous, packed;
    for (uint64_t at = first; at < end; at += kPieceBytes) {
        std::string piece = text.copy(at, std::min(at + kPieceBytes, end));
        if (piece != previous) packed = lzf_compress(piece, 2 * kPieceBytes).value();
        previous.swap(piece);
        out += packed;
    }
    if (out.size() - begin >= end - first) {
        out.resize(begin);
        return false;
    }
    std::string header(1, kLzfMark);
    append_length(header, out.size() - begin);
    append_length(header, end - first);
    out.insert(begin, header);
    return true;
}

}  // namespace paged_payload_cc
}  // namespace

void append_paged_string(std::string& out, const LargeString& text, uint64_t first, uint64_t end,
                         bool compress) {
    if (end - first <= paged_payload_cc::kMaxCopiedBytes)
        return append_string(out, text.copy(first, end), compress);
    paged_payload_cc::fetch_all(*text.pages(), first, end);
    if (paged_payload_cc::append_compressed(out, text, first, end)) return;
    append_length(out, end - first);
    text.visit(first, end, [&out](std::string_view part) {
        out += part;
        return true;
    });
}

std::string dump_paged_string(PageSet& pages, std::string_view record, bool compress) {
    if (LargeString::is_in_one_page(record)) return dump_string(pages.read(0), compress);
    const LargeString text(pages, record);
    std::string out(1, static_cast<char>(PayloadType::string));
    append_paged_string(out, text, 0, text.size(), compress);
    append_payload_footer(out);
    return out;
}

}  // namespace torc
