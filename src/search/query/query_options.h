// The options that FT.SEARCH and FT.AGGREGATE share.
//
// Thread rule: a value. An error's message is a whole error reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

inline constexpr uint64_t kMaxQueryParameters = 65'536;
/// A longer TIMEOUT is cut to this, about 24 days, so that a deadline never overflows.
inline constexpr uint64_t kMaxQueryTimeoutMs = INT32_MAX;

enum class TextScorer : uint8_t { bm25std, bm25, tfidf, tfidf_docnorm, dismax, docscore };

struct QueryOptions {
    /// The views are of the command's words.
    std::map<std::string_view, std::string_view> parameters;
    uint8_t dialect = 1;  // 1 to 4
    bool is_verbatim = false, keeps_stop_words = false, is_in_order = false;
    std::string language;  // in lower case; empty: the index's
    TextScorer scorer = TextScorer::bm25std;
    std::optional<int64_t> timeout_ms;  // 0: none
    std::optional<uint32_t> slop;
    std::vector<std::string_view> in_fields;  // empty: all

    /// If `words` begin with PARAMS, DIALECT, VERBATIM, NOSTOPWORDS, LANGUAGE, SCORER, TIMEOUT, SLOP, INORDER
    /// or INFIELDS, removes that option from them and returns true. Returns false for any other word.
    Result<bool> consume(std::span<const std::string_view>& words);
};

}  // namespace torc
