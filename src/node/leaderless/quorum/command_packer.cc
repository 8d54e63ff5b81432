#include "node/leaderless/quorum/command_packer.h"

#include <optional>
#include <string>
#include <vector>

#include "commands/acl/access_rules.h"
#include "commands/script/expanded_evalsha.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/scripting/script_runner.h"
#include "node/peers/metadata_sync.h"

namespace torc {

void CommandPacker::pack_script(PackedCommands& to, const ClientState& client, const CommandSpec& spec,
                                Args args) const {
    const bool is_restricted = !client.access->is_unrestricted();
    if (is_restricted) metadata_.send_changed_users();
    std::vector<std::string_view> words(args.begin(), args.end());
    std::optional<std::string> source;
    if ((spec.flags & kScriptBySha1) != 0)
        source = scripts_.source(args[1]);
    else if ((spec.flags & kScriptBySource) != 0)
        scripts_.remember(thread_, args[1]);
    else
        metadata_.send_changed_functions();
    if (source) {
        words[0] = expanded_evalsha_name(spec);
        words[1] = *source;
    }
    if (is_restricted && !client.in_multi) words.insert(words.begin(), {kRunAs, client.user});
    to.add(words);
}

}  // namespace torc
