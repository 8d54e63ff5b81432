#include "commands/stream/group_replication.h"

#include <string>
#include <vector>

#include "commands/effects/replica_feed.h"

namespace torc {

void StreamNotes::note(std::initializer_list<std::string_view> words) const {
    keys_->note_for_replicas({words.begin(), words.size()});
}

void StreamNotes::consumer(std::string_view group, std::string_view name) const {
    if (keys_ != nullptr) note({"XGROUP", "CREATECONSUMER", key_, group, name});
}

void StreamNotes::given(std::string_view group, std::string_view consumer, const PendingEntry& entry) const {
    if (keys_ == nullptr) return;
    note({"XCLAIM", key_, group, consumer, "0", entry.id.text(), "TIME", std::to_string(entry.delivered_ms),
          "RETRYCOUNT", std::to_string(entry.deliveries), "FORCE", "JUSTID"});
}

void StreamNotes::acknowledged(std::string_view group, StreamId id) const {
    if (keys_ != nullptr) note({"XACK", key_, group, id.text()});
}

void StreamNotes::position(const StreamGroup& group) const {
    if (keys_ == nullptr) return;
    note({"XGROUP", "SETID", key_, group.name(), group.last_id.text(), "ENTRIESREAD",
          std::to_string(group.entries_read)});
}

void StreamNotes::deleted(StreamId id) const {
    if (keys_ != nullptr) note({"XDEL", key_, id.text()});
}

void StreamNotes::trimmed(size_t length) const {
    if (keys_ != nullptr) note({"XTRIM", key_, "MAXLEN", "=", std::to_string(length)});
}

void StreamNotes::consumer_times(std::string_view group, const StreamConsumer& consumer) const {
    if (keys_ != nullptr) state(consumer_state(group, consumer));
}

void StreamNotes::producers(const StreamProducers& record) const {
    if (keys_ != nullptr) state(producers_state(record.summary()));
}

void StreamNotes::remembered(const StreamProducers& record, std::string_view producer,
                             std::string_view message, StreamId entry) const {
    if (keys_ == nullptr) return;
    ProducerRecord change = record.summary();
    change.producers.push_back({std::string(producer), {{message_hash(message), entry}}});
    state(producers_state(change));
}

void StreamNotes::state(const StreamState& part) const {
    if (keys_ == nullptr) return;
    std::vector<std::string_view> words = {kStreamStateCommand, key_};
    for (const std::string& word : part) words.emplace_back(word);
    keys_->note_for_replicas(words);
}

void replicate_notes(ReplicaFeed& feed) {
    std::vector<std::string_view> words;
    for (const std::vector<std::string>& command : feed.notes()) {
        words.assign(command.begin(), command.end());
        words[0] == kStreamStateCommand ? feed.send_to_torc(words) : feed.send_words(words);
    }
}

}  // namespace torc
