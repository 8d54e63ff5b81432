#include "engine/format/loss_mark.h"

#include <algorithm>

#include "base/text/ascii.h"
#include "engine/format/segment_file.h"

namespace torc {

Result<void> mark_loss(Disk& disk, const std::string& directory, Lsn lost_after) {
    if (const std::string archive = path_in(directory, kArchiveName); disk.exists(archive)) {
        if (auto marked = replace_file(disk, path_in(archive, kArchiveBreakName), ""); !marked) return marked;
    }
    lost_after = std::min(lost_after, read_loss_mark(disk, directory).value_or(kUnplacedLoss));
    return replace_file(disk, path_in(directory, kLossMarkName),
                        lost_after == kUnplacedLoss ? "" : std::to_string(lost_after));
}

std::optional<Lsn> read_loss_mark(Disk& disk, const std::string& directory) {
    const std::string path = path_in(directory, kLossMarkName);
    if (!disk.exists(path)) return std::nullopt;
    return parse_digits<Lsn>(read_file(disk, path).value_or("")).value_or(kUnplacedLoss);
}

}  // namespace torc
