#include "node/peers/source_probe.h"

#include <algorithm>

namespace torc {

void SourceProbe::on_link_up(PeerLink& link) {
    cluster_.sources.link_up(link.peer, link.socket, link.version() >= bus_since::kLinkQuestions,
                             clock_.now_ms());
    ask(link, question());
}

void SourceProbe::on_link_down(const PeerLink& link) {
    answered_.erase(link.number);
    cluster_.sources.link_down(link.peer, link.socket);
}

void SourceProbe::on_timer() {
    const uint64_t current = question();
    for (const auto& [number, link] : links_.all())
        if (!link->socket->dialled() && answered_[number] < current) ask(*link, current);
}

void SourceProbe::ask(PeerLink& link, uint64_t question) {
    if (link.version() >= bus_since::kLinkQuestions)
        append_message(links_.frame_of(link), QuestionMessage{question});
}

/// This thread answers only on the link that its writes take, and only if it considers the peer usable.
/// Otherwise its writes go to fallback replicas.
void SourceProbe::on_question(PeerLink& link, const QuestionMessage& message, unsigned thread,
                              unsigned threads) {
    const Peer* const peer = plans_.topology().peer(link.peer);
    if (links_.dialled(link.peer) != &link || peer == nullptr || !peer->usable()) return;
    links_.flush_batches();
    append_message(links_.frame_of(link), SendingMessage{message.number, static_cast<uint16_t>(thread),
                                                         static_cast<uint16_t>(threads)});
}

void SourceProbe::on_answer(const PeerLink& link, const SendingMessage& message) {
    if (link.socket->dialled()) return;
    uint64_t& answered = answered_[link.number];
    answered = std::max(answered, message.number);
    cluster_.sources.on_answer(link.peer, link.socket, message.number, message.thread, message.threads);
}

bool SourceProbe::gets_writes_of(NodeId peer, int64_t asked_ms) const {
    return cluster_.sources.has_answered(peer, question(), asked_ms, clock_.now_ms());
}

}  // namespace torc
