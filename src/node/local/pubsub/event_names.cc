#include "node/local/pubsub/event_names.h"

#include "commands/effects/key_events.h"
#include "keyspace/key_news.h"

namespace torc {

void name_events(const CommandSpec& spec, Args args, int64_t now_ms, KeyNews& news) {
    const auto changes = std::span<const KeyChange>(news.changes).subspan(news.settled);
    if (changes.empty()) return;
    const KeyEvents events(spec.events, args, now_ms, changes, news.events);
    if (spec.events.emit != nullptr)
        spec.events.emit(events);
    else
        events.emit_each(spec.events.name);
    news.settled = news.changes.size();
}

}  // namespace torc
