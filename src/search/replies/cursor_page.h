// One reply of a cursor that keeps only keys: the first, of FT.AGGREGATE WITHCURSOR, or that of an FT.CURSOR
// READ. It takes one or more rounds (search/aggregate/page_plan.h), each of which is a query of all shards.
// So no other node keeps anything for a cursor. The cursor moves on only with the reply, so a read that fails
// can be repeated.
//
// Thread rule: one thread at a time. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/aggregate/cursor_table.h"
#include "search/replies/index_query.h"

namespace torc {

/// A quick test of FT.AGGREGATE's words. It is true for all that open a cursor, and for few others.
bool may_open_cursor(std::span<const std::string_view> words);

class CursorPage {
  public:
    /// `words` are those behind the index's name. Returns null unless they open a cursor whose rows stand for
    /// documents.
    static std::shared_ptr<CursorPage> first(const IndexDefinition& definition,
                                             std::span<const std::string_view> words);
    /// `id` is 0 for a cursor that isn't in the table yet.
    CursorPage(uint64_t id, CursorTable::Cursor cursor) : id_(id), cursor_(std::move(cursor)) {}

    /// The words of FT.AGGREGATE for the next round.
    std::vector<std::string> round() const;
    /// Takes the parts of that round. Returns true if it has written the reply, and false if another round is
    /// due.
    Result<bool> merge(const IndexDefinition& definition, std::span<const std::string_view> parts,
                       const MergeScope& scope, ReplyWriter& reply);

  private:
    bool needs_keys() const;
    size_t keys_left() const;
    std::optional<aggregate::KeyWindow> next_window() const;
    void take_keys(aggregate::ResultRows keys);
    void pass_page();
    Result<bool> finish(const aggregate::ResultRows& rows, const MergeScope& scope, ReplyWriter& reply);

    uint64_t id_;
    CursorTable::Cursor cursor_;
};

}  // namespace torc
