#include "tools/history_source.h"

#include <fmt/format.h>

#include <cstdlib>

#include "tools/backup/retained_log.h"
#include "tools/command.h"
#include "tools/progress_bar.h"

namespace torc {

Result<void> HistorySource::parse(CommandLine& line, const std::vector<std::string>& arguments) {
    // /tmp is often in memory.
    const char* const temporary = std::getenv("TMPDIR");
    scratch_parent_ = temporary != nullptr && *temporary != '\0' ? temporary : "/var/tmp";
    line.option("--from", from_);
    line.option("--user", user_);
    line.option("--scratch", scratch_parent_);
    server_.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    directory_ = *operand;
    if (directory_.empty() == from_.empty())
        return usage_error("give either a backup directory or --from HOST:PORT");
    return server_.check_use();
}

Login HistorySource::login() const {
    const char* const password = std::getenv("REDISCLI_AUTH");
    return {user_, password == nullptr ? "" : password};
}

Result<Catalog> HistorySource::fetch(bool is_log_only, int64_t time_ms) const {
    const auto address = server_.address(from_);
    if (!address) return fail(address.error());
    if (auto made = posix_disk().make_directory(directory_); !made) return fail(made.error());
    ProgressBar bar("copy");
    CopyContext context{posix_disk(), system_clock(), directory_, {*address}, login()};
    context.on_progress = [&bar](uint64_t done, uint64_t total) {
        if (total != 0) bar.show(static_cast<double>(done) / static_cast<double>(total));
    };
    context.on_warning = [](const std::string& warning) { fmt::print(stderr, "{}\n", warning); };
    return is_log_only ? fetch_retained_log(context) : fetch_retained_moment(context, time_ms);
}

Result<void> HistorySource::open(bool is_log_only, int64_t time_ms) {
    if (!is_log_only || !from_.empty()) {
        auto scratch = ScratchDirectory::make(scratch_parent_);
        if (!scratch) return fail(scratch.error());
        scratch_ = std::move(*scratch);
    }
    if (!from_.empty()) directory_ = scratch() + "/copy";
    auto catalog = from_.empty() ? load_catalog(posix_disk(), directory_) : fetch(is_log_only, time_ms);
    if (!catalog) return fail(catalog.error());
    catalog_ = std::move(*catalog);
    return {};
}

Result<void> HistorySource::open_moment(int64_t time_ms) {
    return open(false, time_ms);
}

Result<void> HistorySource::open_log() {
    return open(true, 0);
}

}  // namespace torc
