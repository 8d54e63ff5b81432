#include "commands/absent_commands.h"

#include <algorithm>
#include <ranges>

#include "commands/command_table.h"

namespace torc {
namespace {

struct AbsentFamily {
    std::string_view feature;
    /// With spaces between them. A name that ends with a dot stands for all that begin so.
    std::string_view names;
};

constexpr AbsentFamily kAbsentFamilies[] = {
    {"arrays",
     "@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
     "armset arnext arop arring arscan arseek arset"},
    {"vector sets",
     "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"},
    {"path hashes",
     "@pathhash phdel phget phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan "
     "phprefixes phscan phset"},
    {"set members that expire",
     "saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime "
     "spttl sttl"},
    {"hash templates", "himport"},
    {"the listing of a bitmap's offsets", "bitrangeintarray"},
    {"the protection of keys from eviction", "bless"},
    {"the backup commands of Redis; use `torc backup`", "backup"},
    {"ACL roles", "acl|delrole acl|getrole acl|roles acl|setrole"},
    {"digests of ACL rules", "acl|digest"},
    {"descriptions of directives", "config|info"},
    {"commands that move chosen slots",
     "trimslots cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations "
     "cluster|migrateslots cluster|migration cluster|syncslots"},
    {"Valkey's import mode", "client|import-source"},
    {"the debugging of HyperLogLogs", "pfdebug"},
    {"this part of search", "ft. _ft."},
    {"time series", "@timeseries ts."},
    {"cuckoo filters", "@cuckoo cf."},
    {"top-k lists", "@topk topk."},
    {"count-min sketches", "@cms cms."},
    {"t-digests", "@tdigest tdigest."},
};

bool is_in_family(std::string_view name, const AbsentFamily& family) {
    return std::ranges::any_of(family.names | std::views::split(' '), [name](auto word) {
        const std::string_view listed(word);
        if (!listed.ends_with('.')) return name == listed;
        const std::string_view command = name.substr(0, name.find('|'));
        return name.starts_with(listed) && CommandTable::instance().find(command) == nullptr;
    });
}

std::string_view feature_of(std::string_view name) {
    for (const AbsentFamily& family : kAbsentFamilies)
        if (is_in_family(name, family)) return family.feature;
    return {};
}

}  // namespace

std::string_view absent_feature(std::string_view command) {
    return command.starts_with('@') ? "" : feature_of(command);
}

bool only_redis_has(std::string_view name) {
    return !feature_of(name).empty() || !feature_of(name.substr(0, name.find('|'))).empty();
}

}  // namespace torc
