#include "node/local/dispatch/effects.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/config/config.h"
#include "commands/command.h"
#include "commands/keys/collection_payload.h"
#include "commands/large_values.h"
#include "keyspace/key_news.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

using What = KeyChange::What;

/// Writes what a row sends into the draft of the replication stream.
class DraftFeed final : public ReplicaFeed {
  public:
    DraftFeed(const CommandThatRan& ran, std::span<const KeyChange* const> changes, const KeyNews& news,
              const FollowerTable& replicas, ChangeDraft& draft)
        : ReplicaFeed(ran),
          changes_(changes),
          dropped_fields_(news.dropped_fields),
          notes_(news.for_replicas),
          replicas_(replicas),
          draft_(draft) {}

    std::span<const KeyChange* const> changes() const override { return changes_; }
    std::span<const std::string> dropped_fields() const override { return dropped_fields_; }
    std::span<const std::vector<std::string>> notes() const override { return notes_; }

    void send_words(Args words) override { draft_.add(db(), words); }
    void send_to_torc(Args words) override { replicas_.dialect().add_for_torc(draft_, db(), words); }
    void send_field_expiry(std::initializer_list<std::string_view> words) override {
        replicas_.dialect().add_field_expiry(draft_, db(), {words.begin(), words.size()});
    }
    void send_values() override {
        for (const KeyChange* const change : changes_) send_value(*change);
    }

  private:
    DbId db() const { return static_cast<DbId>(ran().keys.db()); }
    void send_value(const KeyChange& change);

    std::span<const KeyChange* const> changes_;
    std::span<const std::string> dropped_fields_;
    std::span<const std::vector<std::string>> notes_;
    const FollowerTable& replicas_;
    ChangeDraft& draft_;
};

void DraftFeed::send_value(const KeyChange& change) {
    Keyspace& keys = ran().keys.in_db(change.db);
    const auto value = keys.peek(change.key);
    if (!value) return draft_.add(change.db, {"DEL", change.key});
    const std::string at_ms = std::to_string(value->expire_at_ms);
    const bool expires = value->expire_at_ms != kNoExpiry;
    if (value->type == ValueType::string) {
        if (expires) return draft_.add(change.db, {"SET", change.key, value->bytes, "PXAT", at_ms});
        return draft_.add(change.db, {"SET", change.key, value->bytes});
    }
    PageSet* const pages = named_pages(keys, change.key, value->bytes);
    replicas_.dialect().add_restore(draft_, change.db, change.key, value->expire_at_ms,
                                    dump_value(*value, pages, ran().expiry_now_ms, false));
}

bool has_expired(const KeyChange& change) {
    return change.what == What::expired || change.what == What::last_field_expired;
}

std::span<const KeyChange> pending_changes(const KeyNews& news) {
    return std::span<const KeyChange>(news.changes).subspan(news.settled);
}

/// Returns the last change that the command itself made to each key, in order.
std::vector<const KeyChange*> last_changes(std::span<const KeyChange> all) {
    std::vector<const KeyChange*> last;
    std::set<std::pair<DbId, std::string_view>> seen;
    for (size_t i = all.size(); i-- > 0;) {
        const KeyChange& change = all[i];
        if (change.what == What::missed || has_expired(change) || change.what == What::named) continue;
        if (seen.emplace(change.db, change.key).second) last.push_back(&change);
    }
    std::ranges::reverse(last);
    return last;
}

void add_expired(const KeyNews& news, ChangeDraft& draft) {
    for (const KeyChange& change : pending_changes(news))
        if (has_expired(change)) draft.add(change.db, {"DEL", change.key});
}

/// Adds the running command's changes to the draft. The pages that it needs must be in memory, or be read in
/// place (PageOverlay::Cold).
void add_effects(const CommandThatRan& ran, const KeyNews& news, const FollowerTable& replicas,
                 ChangeDraft& draft) {
    add_expired(news, draft);
    // The changes are copied, because reading a key may add more.
    const std::vector<KeyChange> all(pending_changes(news).begin(), pending_changes(news).end());
    const std::vector<const KeyChange*> changes = last_changes(all);
    if (changes.empty() && ((ran.spec.flags & kAlwaysReplicated) == 0 || ran.reply.starts_with('-'))) return;
    DraftFeed feed(ran, changes, news, replicas, draft);
    (ran.spec.replicate != nullptr ? ran.spec.replicate : replicate_values)(feed);
}

}  // namespace

void note_effects(WorkerCore& worker, const CommandThatRan& ran) {
    worker.run.news.attach_fields();
    if ((worker.node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kFollowed) == 0) return;
    PageOverlay& pages = worker.run.pages;
    const bool read_in_place = std::exchange(pages.cold.read_in_place, true);
    try {
        add_effects(ran, worker.run.news, worker.node.followers, worker.effects);
    } catch (const PageIsDamaged&) {
        worker.node.followers.break_off();
    }
    pages.cold.read_in_place = read_in_place;
    worker.run.news.dropped_fields.clear();
    worker.run.news.for_replicas = {};
}

uint64_t publish_effects(WorkerCore& worker) {
    if ((worker.node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kFollowed) == 0) return 0;
    add_expired(worker.run.news, worker.effects);
    return worker.effects.empty() ? 0 : worker.node.followers.publish(worker.effects);
}

void relay_to_peers(WorkerCore& worker, const CommandEvents& command) {
    const bool peers_want_events = !command.events.empty() && worker.node.notifier.has_subscriptions();
    if (!peers_want_events && command.messages.empty()) return;
    // One worker sends all events to the other nodes, so that those of a key stay in order.
    worker.node.post_to_first_worker(
        [command](WorkerCore& first) { first.coordinator->relay_events(command); });
}

void publish_news(WorkerCore& worker, const ClientCore& client) {
    KeyNews& news = worker.run.news;
    const CommandSender sender =
        client.feeder == nullptr ? CommandSender{0, client.state->id} : client.cluster.request.sender;
    if (worker.coordinator != nullptr) worker.coordinator->report_changes(news.changes, sender);
    if (worker.coordinator != nullptr) relay_to_peers(worker, news);
    if (sender.is_relay) news.changes.clear();
    worker.node.notifier.publish(news, sender.link == 0 ? sender.client : 0);
}

}  // namespace torc
