// The prefix TORC.WITH, which sets the consistency levels of one command.
#include "bus/bus_message.h"
#include "commands/cluster/torc_with.h"
#include "node/local/clients/reply_room.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/refusals.h"

namespace torc {

Outcome dispatch_with(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const Args args = words_of(worker, command);
    const size_t mark = client.reply.position();
    const auto refused = [&](std::string_view text) {
        refuse_command(worker, client, command, text);
        finish_early_reply(client, mark);
        return Outcome::done;
    };
    const auto prefix = parse_with(args);
    if (!prefix) return refused(prefix.error());
    Prepared inner;
    inner.first_word = command.first_word + static_cast<uint32_t>(prefix->words);
    inner.word_count = command.word_count - static_cast<uint32_t>(prefix->words);
    inner.end = command.end;
    prepare(worker, *client.state, inner);
    const bool queued =
        client.state->in_multi && (inner.spec == nullptr || (inner.spec->flags & kControl) == 0);
    if (queued)
        return refused(
            "ERR TORC.WITH is not allowed inside a transaction: TORC.WITH ... EXEC sets the levels of all "
            "of it");
    ClusterClient& levels = client.cluster;
    if (prefix->read) levels.read_level = static_cast<uint8_t>(*prefix->read);
    if (prefix->write) levels.write_level = static_cast<uint8_t>(*prefix->write);
    const Outcome outcome = dispatch(worker, client, inner);
    levels.read_level = levels.write_level = ForwardMessage::kDefaultLevel;
    return outcome;
}

}  // namespace torc
