#include "node/routing/forwarded_request.h"

#include <limits>
#include <utility>

#include "bus/packed_words.h"
#include "commands/db_argument.h"
#include "resp/number.h"
#include "resp/reply_tree.h"

namespace torc {

QueuedSelects::QueuedSelects(const ClientState& client) {
    for (size_t place = 0; place < client.queue.size(); ++place) {
        const QueuedCommand& queued = client.queue[place];
        const auto db = selects_database(*queued.spec) ? parse_integer(queued.words[1]) : std::nullopt;
        if (db && *db >= 0 && *db <= std::numeric_limits<DbId>::max())
            selects_.push_back({place, static_cast<DbId>(*db)});
    }
}

void QueuedSelects::apply(std::string_view exec_reply, ClientState& client) const {
    const ReplyTree replies = reply_tree(exec_reply);
    for (const Select& select : selects_)
        if (select.place < replies.items.size() && replies.items[select.place].kind == '+')
            client.db.store(select.db, std::memory_order_relaxed);
}

void ForwardedRequest::copy_client_fields(const ForwardedRequest& from) {
    session = from.session;
    origin = from.origin;
    commands.db = from.commands.db;
    trace = from.trace;
    resp3 = from.resp3;
    readonly = from.readonly;
    read_level = from.read_level;
    write_level = from.write_level;
}

void ForwardedRequest::adopt_resolved_read(std::string_view packed_words) {
    const std::vector<std::string_view> words = decode_words(packed_words);
    if (words.empty() || words.front() != commands.name()) return;
    PackedCommands resolved;
    resolved.db = commands.db;
    resolved.add(words);
    commands = std::move(resolved);
}

}  // namespace torc
