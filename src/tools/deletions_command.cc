// torc deletions: the flushes and mass deletions that a restore can undo.
#include <fmt/format.h>

#include <algorithm>

#include "base/time.h"
#include "tools/backup/moments.h"
#include "tools/command.h"
#include "tools/history_source.h"
#include "tools/progress_bar.h"
#include "tools/quantity_arguments.h"
#include "tools/restore/deletion_list.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

void add_query_options(CommandLine& line, DeletionQuery& query) {
    line.option("--since", [&query](const std::string& text) -> Result<void> {
        const bool is_age = parse_duration_ms(text, {.capital_m_is_minutes = true}).has_value();
        const auto moment = parse_moment(is_age ? text + " ago" : text, system_clock().wall_ms());
        if (!moment) return fail(moment.error());
        query.since_ms = ms_of_lsn(*moment);
        return {};
    });
    line.option("--min-keys", [&query](const std::string& text) -> Result<void> {
        return set_argument(query.min_keys, count_argument("--min-keys", text, 1));
    });
}

/// True if a member's log is absent or ends early. It may have a flush that isn't listed.
bool ends_without_a_log(const Catalog& catalog) {
    constexpr int64_t kMaxEndsApartMs = 10'000;  // the logs of live nodes are copied one after another
    const std::vector<TimeWindow> windows = restorable_windows(catalog);
    if (windows.empty()) return false;
    const int64_t end_ms = windows.back().until_ms;
    const auto moment = moment_at(catalog, end_ms);
    return moment && std::ranges::any_of(moment->missing, [&](NodeId node) {
               return std::ranges::none_of(catalog.chains, [&](const CatalogChain& each) {
                   return each.node == node && each.chain.until_ms + kMaxEndsApartMs >= end_ms;
               });
           });
}

Result<int> print_deletions(const std::vector<std::string>& arguments) {
    DeletionQuery query;
    HistorySource source;
    CommandLine line = torc_command_line();
    add_query_options(line, query);
    if (auto parsed = source.parse(line, arguments); !parsed) return fail(parsed.error());
    if (auto opened = source.open_log(); !opened) return fail(opened.error());
    const auto listed = [&] {
        ProgressBar bar("read");
        return list_deletions(source.directory(), source.catalog(), query,
                              [&bar](double part) { bar.show(part); });
    }();
    if (!listed) return fail(listed.error());
    for (const TimeWindow& window : restorable_windows(source.catalog()))
        if (window.until_ms >= query.since_ms)
            fmt::print("History from {} to {}\n", time_text(window.from_ms), time_text(window.until_ms));
    for (const ListedDeletion& deletion : *listed)
        fmt::print("{}  {}; the moment before: --at lsn:{}\n", time_text(deletion.at_ms),
                   deletion.description, deletion.before);
    const auto lacks_a_log_at = [&source](int64_t ms) { return lacks_a_log(source.catalog(), ms); };
    if (ends_without_a_log(source.catalog()) ||
        std::ranges::any_of(*listed, lacks_a_log_at, &ListedDeletion::at_ms))
        fmt::print(
            "A node's log is missing. If that node returns before you restore, list the moments again\n");
    if (listed->empty() && query.since_ms > system_clock().wall_ms())
        fmt::print("--since {} lies in the future. Check its date and time zone\n",
                   time_text(query.since_ms));
    if (listed->empty())
        fmt::print("No flush, and no deletion of {} keys or more; --min-keys lowers that\n", query.min_keys);
    return 0;
}

}  // namespace

int run_deletions(const std::vector<std::string>& arguments) {
    return exit_code_of("deletions", print_deletions(arguments));
}

}  // namespace torc
