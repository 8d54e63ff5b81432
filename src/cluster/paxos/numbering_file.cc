#include "cluster/paxos/numbering_file.h"

#include <fmt/format.h>

#include "cluster/paxos/cluster_file.h"

namespace torc {

Result<DatabaseNumbers> load_numbering(Disk& disk, const std::string& directory) {
    const auto bytes = load_cluster_file(disk, directory, kNumberingFileName);
    if (!bytes && bytes.error().kind == ErrorKind::not_found) return DatabaseNumbers();
    if (!bytes && bytes.error().kind != ErrorKind::corrupt) return fail(bytes.error());
    WireReader in(bytes ? std::string_view(*bytes) : std::string_view());
    if (const DatabaseNumbers numbers = DatabaseNumbers::read(in); in.finished()) return numbers;
    return fail(
        ErrorKind::corrupt,
        fmt::format("{}/{} is damaged. Copy it from another node's backup, or remove it to undo every SWAPDB",
                    directory, kNumberingFileName));
}

Result<void> store_numbering(Disk& disk, const std::string& directory, const DatabaseNumbers& numbers) {
    if (load_numbering(disk, directory) == numbers) return {};
    WireWriter out;
    numbers.write(out);
    return store_cluster_file(disk, directory, kNumberingFileName, out.bytes());
}

}  // namespace torc
