#include "search/replies/cursor_page.h"

#include <algorithm>
#include <utility>

#include "base/text/ascii.h"
#include "search/aggregate/page_plan.h"
#include "search/aggregate/pipeline.h"

namespace torc {

bool may_open_cursor(std::span<const std::string_view> words) {
    return std::ranges::any_of(words, [](std::string_view word) { return word_is(word, "WITHCURSOR"); });
}

std::shared_ptr<CursorPage> CursorPage::first(const IndexDefinition& definition,
                                              std::span<const std::string_view> words) {
    const auto request = aggregate::parse_request(words);
    if (!request || !request->cursor || request->round) return nullptr;
    const auto plan = aggregate::make_plan(definition, *request);
    if (!plan || !aggregate::has_rows_of_documents(*plan)) return nullptr;
    return std::make_shared<CursorPage>(
        0, CursorTable::Cursor{
               .index = definition.name,
               .rows = nullptr,
               .options = request->cursor->or_defaults(),
               .words = std::make_shared<const std::vector<std::string>>(words.begin(), words.end()),
               .unread = aggregate::window_of_result(*plan)});
}

size_t CursorPage::keys_left() const {
    return cursor_.rows->size() - cursor_.next_row;
}

/// One key beyond the page tells that it isn't the last.
bool CursorPage::needs_keys() const {
    return cursor_.rows == nullptr || (cursor_.unread && keys_left() <= cursor_.options.count);
}

/// Each window costs a pass over the names of all matches, so a large result gets larger ones.
std::optional<aggregate::KeyWindow> CursorPage::next_window() const {
    constexpr uint64_t kMinKeys = 4096, kMaxKeys = 1 << 20, kWindows = 32;
    std::optional<aggregate::KeyWindow> window = cursor_.unread;
    if (!window) return window;
    const uint64_t total = cursor_.rows == nullptr ? 0 : cursor_.rows->total();
    const uint64_t page = std::min(cursor_.options.count, window->count);
    window->count = std::min(window->count, page + std::clamp(total / kWindows, kMinKeys, kMaxKeys));
    return window;
}

std::vector<std::string> CursorPage::round() const {
    std::vector<std::string> words = *cursor_.words;
    words.emplace_back(aggregate::kRoundWord);
    if (needs_keys()) {
        words.push_back(aggregate::round_of_keys(next_window()));
        return words;
    }
    std::vector<std::string_view> keys(std::min<uint64_t>(cursor_.options.count, keys_left()));
    for (size_t i = 0; i < keys.size(); ++i) keys[i] = cursor_.rows->key_of(cursor_.next_row + i);
    words.push_back(aggregate::round_of_rows(keys));
    return words;
}

Result<bool> CursorPage::merge(const IndexDefinition& definition, std::span<const std::string_view> parts,
                               const MergeScope& scope, ReplyWriter& reply) {
    const std::vector<std::string> words = round();
    const std::vector<std::string_view> views(words.begin(), words.end());
    const auto plan = aggregate::parse_request(views).and_then([&](const aggregate::Request& request) {
        return aggregate::make_plan_of_round(definition, request);
    });
    if (!plan) return fail(plan.error());
    aggregate::Budget budget(scope.watch, scope.max_bytes);
    Result<aggregate::ResultRows> rows = aggregate::run_other_segments(*plan, parts, budget);
    if (!rows) return fail(rows.error());
    if (needs_keys())
        take_keys(std::exchange(*rows, {}));
    else
        pass_page();
    // Some clients take an empty page for the last one.
    if (rows->size() == 0 && keys_left() != 0) return false;
    rows->set_total(cursor_.rows->total());
    return finish(*rows, scope, reply);
}

/// Only the first round counts all matches.
void CursorPage::take_keys(aggregate::ResultRows keys) {
    if (const auto window = next_window();
        window && (keys.size() < window->count || keys.size() == cursor_.unread->count))
        cursor_.unread.reset();
    if (cursor_.rows != nullptr) keys.set_total(cursor_.rows->total());
    keys.shrink_to_fit();
    cursor_.rows = std::make_shared<const aggregate::ResultRows>(std::move(keys));
    cursor_.next_row = 0;
}

void CursorPage::pass_page() {
    const uint64_t keys = std::min<uint64_t>(cursor_.options.count, keys_left());
    cursor_.next_row += keys;
    if (cursor_.unread)
        cursor_.unread = {std::string(cursor_.rows->key_of(cursor_.next_row - 1)), 0,
                          cursor_.unread->count - keys};
}

Result<bool> CursorPage::finish(const aggregate::ResultRows& rows, const MergeScope& scope,
                                ReplyWriter& reply) {
    const size_t mark = reply.position();
    reply.array(2);
    rows.write(reply, 0, rows.size());
    if (reply.overflowed()) return true;
    const Result<std::optional<uint64_t>> id = scope.cursors.keep(id_, cursor_, scope.now_ms);
    if (!id) return fail(id.error());
    if (*id)
        reply.integer(static_cast<int64_t>(**id));
    else
        reply.rewind(mark);
    return id->has_value();
}

}  // namespace torc
