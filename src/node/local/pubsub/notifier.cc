#include "node/local/pubsub/notifier.h"

#include <fmt/format.h>

#include "commands/effects/key_events.h"
#include "keyspace/key_news.h"
#include "node/local/pubsub/channel_table.h"
#include "node/local/pubsub/tracking_table.h"

namespace torc {
namespace {

constexpr std::string_view kEventLetters = "KEg$lshzxetdmnSTIVoc";  // peers exchange these as 32 bits
constexpr std::string_view kUsualEvents = "g$lshzxetd";             // `A`

uint64_t kind_bit(char letter) {
    return uint64_t{1} << kEventLetters.find(letter);
}

uint64_t subkey_channel_bits() {
    return kind_bit('S') | kind_bit('T') | kind_bit('I') | kind_bit('V');
}

/// The channels of Redis 8.8 that name the fields of a hash.
void send_subkey_events(uint64_t kinds, const KeyEvent& event, const Notifier::Send& send) {
    const unsigned db = event.db;
    std::string list;
    for (const std::string& field : event.fields)
        list += fmt::format("{}{}:{}", list.empty() ? "" : ",", field.size(), field);
    if ((kinds & kind_bit('S')) != 0)
        send(fmt::format("__subkeyspace@{}__:{}", db, event.key), fmt::format("{}|{}", event.name, list));
    if ((kinds & kind_bit('T')) != 0)
        send(fmt::format("__subkeyevent@{}__:{}", db, event.name),
             fmt::format("{}:{}|{}", event.key.size(), event.key, list));
    // A line break in the key would make the channel ambiguous.
    if ((kinds & kind_bit('I')) != 0 && !event.key.contains('\n'))
        for (const std::string& field : event.fields)
            send(fmt::format("__subkeyspaceitem@{}__:{}\n{}", db, event.key, field), event.name);
    if ((kinds & kind_bit('V')) != 0)
        send(fmt::format("__subkeyspaceevent@{}__:{}|{}", db, event.name, event.key), list);
}

uint64_t channel_bits() {
    return kind_bit('K') | kind_bit('E') | subkey_channel_bits();
}

}  // namespace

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

void Notifier::choose(std::string_view letters) {
    uint64_t kinds = 0;
    for (const char letter : letters) {
        if (letter == 'A')
            for (const char each : kUsualEvents) kinds |= kind_bit(each);
        else if (kEventLetters.contains(letter))
            kinds |= kind_bit(letter);
    }
    const bool goes_somewhere = (kinds & channel_bits()) != 0;
    const bool names_events = (kinds & ~channel_bits()) != 0;
    const std::lock_guard guard(mutex_);
    if (!goes_somewhere || !names_events) kinds = 0;
    if (kinds_.exchange(kinds) != kinds) ++choices_;
    update_interests();
}

void Notifier::update_interests() {
    uint64_t all = kinds();
    for (const auto& [peer, subscription] : subscriptions_) all |= subscription.kinds;
    has_subscriptions_.store(!subscriptions_.empty());
    reports_commands_.store((all & ~(channel_bits() | kind_bit('x') | kind_bit('e'))) != 0);
    unsigned wanted = 0;
    if (all != 0) wanted |= KeyNews::kEvents;
    if ((all & kind_bit('m')) != 0) wanted |= KeyNews::kMisses;
    if ((all & subkey_channel_bits()) != 0) wanted |= KeyNews::kFields;
    interests_.fetch_or(wanted);
    interests_.fetch_and(wanted | ~(KeyNews::kEvents | KeyNews::kMisses | KeyNews::kFields));
}

void Notifier::subscribe(NodeId peer, uint32_t choices, const Subscription& subscription) {
    const std::lock_guard guard(mutex_);
    uint32_t& latest = peer_choices_[peer];
    if (choices < latest) return;
    latest = choices;
    if (subscription.kinds == 0)
        subscriptions_.erase(peer);
    else
        subscriptions_[peer] = subscription;
    update_interests();
}

void Notifier::forget_choices_of(NodeId peer) {
    const std::lock_guard guard(mutex_);
    peer_choices_.erase(peer);
}

void Notifier::prolong_subscription(NodeId peer, int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    if (const auto found = subscriptions_.find(peer); found != subscriptions_.end())
        found->second.renewed_ms = now_ms;
}

void Notifier::end_subscriptions_before(int64_t renewed_ms) {
    const std::lock_guard guard(mutex_);
    std::erase_if(subscriptions_, [&](const auto& entry) { return entry.second.renewed_ms < renewed_ms; });
    update_interests();
}

std::map<NodeId, Notifier::Subscription> Notifier::subscriptions() const {
    const std::lock_guard guard(mutex_);
    return subscriptions_;
}

void Notifier::for_each_channel(uint64_t kinds, const KeyEvent& event, const Send& send) {
    if ((kinds & kind_bit(event.kind)) == 0) return;
    const unsigned db = event.db;
    if ((kinds & kind_bit('K')) != 0) send(fmt::format("__keyspace@{}__:{}", db, event.key), event.name);
    if ((kinds & kind_bit('E')) != 0) send(fmt::format("__keyevent@{}__:{}", db, event.name), event.key);
    if (!event.fields.empty()) send_subkey_events(kinds, event, send);
}

void Notifier::deliver(const CommandEvents& command) {
    const Send send = [this](std::string_view channel, std::string_view message) {
        channels_.publish(ChannelKind::channel, channel, message);
    };
    command.for_each(
        [&](std::span<const KeyEvent> events) {
            for (const KeyEvent& event : events) for_each_channel(kinds(), event, send);
        },
        [this](const CommandEvents::Message& message) {
            channels_.publish(message.kind, message.channel, message.text);
        });
}

void Notifier::for_each_channel_of(const CommandEvents& command,
                                   const std::function<void(ChannelKind, std::string_view)>& visit) const {
    for (const CommandEvents::Message& message : command.messages) visit(message.kind, message.channel);
    if (command.events.empty()) return;
    uint64_t all_kinds = kinds();
    for (const auto& [peer, subscription] : subscriptions()) all_kinds |= subscription.kinds;
    const Send send = [&](std::string_view channel, std::string_view /*message*/) {
        visit(ChannelKind::channel, channel);
    };
    for (const KeyEvent& event : command.events) for_each_channel(all_kinds, event, send);
}

void Notifier::publish(KeyNews& news, uint64_t by) {
    deliver(news);
    if ((interests_.load(std::memory_order_relaxed) & KeyNews::kChanges) != 0)
        tracking_.tell(news.changes, by);
    news.clear();
}

void Notifier::publish(KeyChange::What what, DbId db, std::string_view key) {
    if (interests_.load(std::memory_order_relaxed) != 0) publish({what, db, std::string(key)});
}

void Notifier::publish(KeyChange change) {
    constexpr EventRule kNoCommand{'g', kNoEvent};
    KeyNews news;
    news.changes.push_back(std::move(change));
    KeyEvents(kNoCommand, {}, 0, news.changes, news.events).emit_each(kNoEvent);
    publish(news, 0);
}

}  // namespace torc
