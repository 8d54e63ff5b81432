#include "import/target_contents.h"

#include <fmt/format.h>

#include "resp/reply_tree.h"

namespace torc {

Result<std::string> data_lost_by(const Flush& flush, ClusterConnection& target) {
    if (flush.of == Flush::Of::functions) {
        const auto libraries = target.ask(0, {"FUNCTION", "LIST"});
        if (!libraries) return fail(libraries.error());
        return reply_tree(*libraries).items.empty() ? "" : "libraries of functions";
    }
    const auto size = target.call(flush.of == Flush::Of::database ? flush.db : 0, {"DBSIZE"});
    if (!size) return fail(size.error());
    if (size->number() != 0) return size->text + " keys";
    if (flush.of == Flush::Of::database) return "";
    // A cluster node's INFO counts only the keys that it stores. SELECT fails after the last database.
    for (unsigned db = 1; const auto other = target.ask(db, {"DBSIZE"}); ++db)
        if (reply_tree(*other).number() != 0) return fmt::format("keys in database {}", db);
    const auto databases = target.ask(0, {"INFO", "keyspace"});
    if (!databases) return fail(databases.error());
    return databases->contains("keys=") ? "keys (INFO keyspace)" : "";
}

}  // namespace torc
