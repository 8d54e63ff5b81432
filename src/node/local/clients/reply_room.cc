#include "node/local/clients/reply_room.h"

#include "base/config/config.h"

namespace torc {

void drop_large_reply(ClientCore& client, const CommandSpec& spec, size_t mark, const ReplyRoom& room) {
    client.reply.rewind(mark);
    if (room.closes) client.close_for(client.bounds.closed_for);
    client.reply.error(large_reply_error(spec));
}

}  // namespace torc
