#include "node/linearizable/leader/session_replies.h"

namespace torc {

void SessionReplies::add(ReplyType type, uint64_t number, const Awaited& awaited, std::string_view bytes) {
    if (links_.is_too_large(link_, bytes.size()))
        bytes = "-ERR the command was carried out, but its reply is too large for the cluster's bus\r\n";
    const Held reply{type, number, awaited, bytes.size()};
    if (held_.empty() && try_to_send(reply, bytes)) return;
    held_.push(reply);
    bytes_.append(bytes);
}

bool SessionReplies::try_to_send(const Held& reply, std::string_view bytes) {
    if (views_.progress(reply.awaited) != Progress::committed || !links_.takes(link_, bytes.size()))
        return false;
    if (std::string* const frame = links_.frame_of(link_))
        append_message(*frame, LeaderReply{reply.type, attempt_, reply.number, reply.awaited.number, bytes});
    return true;
}

void SessionReplies::release() {
    constexpr size_t kKeptBytes = size_t{256} << 10;
    while (!held_.empty() && try_to_send(held_.front(), {bytes_.data(), held_.front().bytes})) {
        bytes_.consume(held_.front().bytes);
        held_.pop();
    }
    if (held_.empty() && bytes_.capacity() > kKeptBytes) bytes_.release();
}

void SessionReplies::send_end(uint64_t first_without_effect) {
    if (std::string* const frame = links_.frame_of(link_))
        append_message(*frame, LeaderReply{ReplyType::ended, attempt_, first_without_effect});
}

}  // namespace torc
