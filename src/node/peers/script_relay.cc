#include "node/peers/script_relay.h"

#include "base/hashing/sha.h"

namespace torc {

void ScriptRelay::send(PeerLink& link, const ScriptMessage& message) {
    if (link.version() >= bus_since::kScripts) append_message(links_.frame_of(link), message);
}

bool ScriptRelay::share(const std::string& name, std::string_view source) {
    if (!links_.all_members_speak(bus_since::kScripts)) return false;
    auto script = own_.find(name);
    if (script == own_.end()) {
        if (own_.size() == kMaxScripts || own_bytes_ + source.size() > kMaxBytes) return false;
        script = own_.emplace(name, Own{std::string(source)}).first;
        own_bytes_ += source.size();
        for (const auto& [peer, link] : links_.all_dialled()) send(*link, {false, source});
    }
    script->second.used_ms = clock_.now_ms();
    return true;
}

void ScriptRelay::withdraw(const std::string& name) {
    const auto script = own_.find(name);
    if (script == own_.end()) return;
    for (const auto& [peer, link] : links_.all_dialled()) send(*link, {true, name});
    own_bytes_ -= script->second.source.size();
    own_.erase(script);
}

void ScriptRelay::on_link_up(PeerLink& link) {
    for (const auto& [name, script] : own_) send(link, {false, script.source});
}

void ScriptRelay::on_timer() {
    for (auto next = own_.begin(); next != own_.end();) {
        const auto& [name, script] = *next++;
        if (clock_.now_ms() >= script.used_ms + kIdleMs) withdraw(name);
    }
}

void ScriptRelay::on_message(const PeerLink& link, const ScriptMessage& message) {
    if (!message.is_withdrawn) {
        Received& script = received_[sha1_hex(message.text)];
        script.source = message.text;
        script.links.insert(link.number);
    } else if (const auto script = received_.find(std::string(message.text)); script != received_.end()) {
        script->second.links.erase(link.number);
        if (script->second.links.empty()) received_.erase(script);
    }
}

void ScriptRelay::on_link_down(LinkNumber link) {
    for (auto& [name, script] : received_) script.links.erase(link);
    std::erase_if(received_, [](const auto& script) { return script.second.links.empty(); });
}

std::optional<std::string_view> ScriptRelay::find(LinkNumber link, const std::string& name) const {
    if (links_.find(link) == nullptr) {
        const auto script = own_.find(name);
        return script == own_.end() ? std::nullopt : std::optional<std::string_view>(script->second.source);
    }
    const auto script = received_.find(name);
    if (script == received_.end() || !script->second.links.contains(link)) return std::nullopt;
    return script->second.source;
}

}  // namespace torc
