#include "cluster/paxos/numbering_file.h"

#include <fmt/format.h>

#include "cluster/paxos/cluster_file.h"

namespace torc {
namespace {

struct NumberingFile {
    DatabaseNumbers numbers;
    bool has_colocated_names = false;
    friend bool operator==(const NumberingFile&, const NumberingFile&) = default;
};

Result<NumberingFile> read_numbering_file(Disk& disk, const std::string& directory) {
    const auto bytes = load_cluster_file(disk, directory, kNumberingFileName);
    if (!bytes && bytes.error().kind == ErrorKind::not_found) return NumberingFile();
    if (!bytes && bytes.error().kind != ErrorKind::corrupt) return fail(bytes.error());
    WireReader in(bytes ? std::string_view(*bytes) : std::string_view());
    if (const NumberingFile file{DatabaseNumbers::read(in), in.left() != 0 && in.flag()}; in.finished())
        return file;
    return fail(
        ErrorKind::corrupt,
        fmt::format("{}/{} is damaged. Copy it from another node's backup, or remove it to undo every SWAPDB",
                    directory, kNumberingFileName));
}

}  // namespace

Result<DatabaseNumbers> load_numbering(Disk& disk, const std::string& directory) {
    const auto file = read_numbering_file(disk, directory);
    if (!file) return fail(file.error());
    return file->numbers;
}

Result<bool> may_have_colocated_names(Disk& disk, const std::string& directory) {
    const auto file = read_numbering_file(disk, directory);
    if (!file) return fail(file.error());
    return file->has_colocated_names;
}

Result<void> store_numbering(Disk& disk, const std::string& directory, const DatabaseNumbers& numbers,
                             bool has_colocated_names) {
    if (read_numbering_file(disk, directory) == NumberingFile{numbers, has_colocated_names}) return {};
    WireWriter out;
    numbers.write(out);
    if (has_colocated_names) out.u8(1);
    return store_cluster_file(disk, directory, kNumberingFileName, out.bytes());
}

}  // namespace torc
