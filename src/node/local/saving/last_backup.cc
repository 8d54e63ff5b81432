#include "node/local/saving/last_backup.h"

#include <fmt/format.h>

#include <vector>

#include "base/io/log.h"
#include "base/text/ascii.h"
#include "base/text/split.h"
#include "engine/format/segment_file.h"

namespace torc {

void LastBackup::open(const std::string& directory) {
    path_ = path_in(directory, "last-backup");
    if (!disk_.exists(path_)) return;
    const std::string text = read_file(disk_, path_).value_or("");
    std::vector<int64_t> numbers;
    for (const std::string_view word : split_at(text, " ")) {
        const uint64_t time_ms = parse_digits(word).value_or(0);
        numbers.push_back(time_ms >> 48 == 0 ? static_cast<int64_t>(time_ms) : 0);
    }
    numbers.resize(4);
    const std::lock_guard guard(mutex_);
    times_ = {numbers[0], numbers[1], {numbers[2], numbers[3]}};
}

void LastBackup::note(const std::optional<BackupAccess::Gap>& gap) {
    const std::lock_guard writing(file_mutex_);
    Times next = times();
    next.done_ms = clock_.wall_ms();
    if (gap) next = {next.done_ms, next.done_ms, *gap};
    std::string text = std::to_string(next.done_ms);
    if (next.gap_found_ms != 0)
        text += fmt::format(" {} {} {}", next.gap_found_ms, next.gap.from_ms, next.gap.until_ms);
    if (const auto stored = replace_file(disk_, path_, text); !stored)
        log_warning("{}", stored.error().message);
    const std::lock_guard guard(mutex_);
    times_ = next;
}

LastBackup::Times LastBackup::times() const {
    const std::lock_guard guard(mutex_);
    return times_;
}

}  // namespace torc
