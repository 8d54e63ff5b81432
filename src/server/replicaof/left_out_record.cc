#include "server/replicaof/left_out_record.h"

#include "base/io/log.h"
#include "import/left_out.h"
#include "node/local/core/left_out_file.h"
#include "node/node.h"

namespace torc {

Result<void> record_left_out(Node& node, const LeftOut& items) {
    const std::vector<std::string> lines = items.lines();
    for (const std::string& line : lines) log_warning("{}", line);
    auto written = node.left_out().add(items.keys(), items.others(), lines);
    if (!written) log_warning("The list of what is left out can't be saved: {}", written.error().message);
    return written;
}

}  // namespace torc
