#include "node/local/clients/reply_room.h"

#include "base/config/config.h"
#include "commands/errors.h"

namespace torc {

void drop_large_reply(ClientCore& client, const CommandSpec& spec, size_t mark, const ReplyRoom& room) {
    client.reply.rewind(mark);
    if (room.closes) client.close_for(client.bounds.closed_for);
    const bool only_reads = (spec.flags & kReadonly) != 0 || (spec.flags & (kWrite | kRunsCommands)) == 0;
    client.reply.error(only_reads ? errors::kReplyTooLarge : errors::kReplyOfWriteTooLarge);
}

}  // namespace torc
