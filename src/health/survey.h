// The INFO fields and the ring of a server or cluster, as input for diagnosis.h.
//
// This folder has no sockets. `torc doctor` and the admin page send the commands through one node, and pass
// the replies in. Text from a reply is made printable here, so the rest of the folder can show any of it.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "health/slot_rules.h"

namespace torc {

struct SurveyedNode {
    enum class Contact : uint8_t {
        answered,
        silent,   // it is down or suspected, or gave no answer in time
        refused,  // it may be well, but this user can't ask it
    };

    std::string id, address, datacenter;
    bool holds_keys = true;
    bool has_successor = false;  // a live node with another id has its address
    std::optional<double> clock_offset_ms;
    Contact contact = Contact::silent;
    std::string failure;                                   // why it has not answered, as in "is down"
    std::map<std::string, std::string, std::less<>> info;  // empty unless it has answered

    bool has(std::string_view field) const { return info.contains(field); }
    /// Returns "" for a missing field.
    std::string text(std::string_view field) const;
    /// Returns 0 for a missing field. No arithmetic on the result overflows.
    double number(std::string_view field) const;
    bool has_failing_log() const {
        return text("aof_last_write_status") == "err" || text("log_failing") == "1";
    }

    /// Returns the command that asks this member through any node.
    std::vector<std::string> question() const;
    /// Takes the encoded reply to question(). A node without one counts as silent.
    void take_answer(std::string_view reply);
};

struct Survey {
    static constexpr size_t kMaxNodes = 1024;

    bool is_cluster = false;
    /// Why the ring is unknown. `nodes` then has only the first node.
    std::string ring_failure;
    size_t replication_factor = 1;
    bool has_one_coordinator = false, is_moving = false, is_all_linearizable = false;
    SlotRules rules;
    std::vector<SurveyedNode> nodes;  // the single server, or the members of the ring
    std::vector<size_t> to_ask;       // indexes of the nodes that are worth a question()

    /// Returns the commands for the first node.
    static std::vector<std::vector<std::string>> first_questions();
    /// Takes their encoded replies, in RESP2 or RESP3. Fails if the server refuses INFO, or isn't Torc.
    static Result<Survey> begin(std::span<const std::string> replies);
};

}  // namespace torc
