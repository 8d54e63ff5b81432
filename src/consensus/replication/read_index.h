// Confirms that a leader still leads, for commands that make no entry (ReadIndex; Ongaro's thesis, 6.4).
//
// Commands that arrive between two flushes share a round. A round usually asks only the voters that made up
// the first majority in the last survey. A survey is a round that asks all: about once a second while there
// are rounds, and whenever an answer is late.
#pragma once

#include <cstdint>
#include <vector>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class ReadIndex {
  public:
    explicit ReadIndex(const GroupState& state);

    /// The round that will confirm a command which has arrived by now.
    uint64_t want() { return voters_.empty() ? confirmed_ : wanted_ = round_ + 1; }
    uint64_t round() const { return round_; }
    uint64_t confirmed() const { return confirmed_; }
    bool is_idle() const { return confirmed_ >= wanted_; }

    /// Begins a round if one is due. Then the nodes for which is_asked() holds must be asked for a Report.
    bool begin_round(const Outlet& out);
    bool is_asked(NodeId node) const;
    bool is_owed_by(NodeId node) const;
    void on_answer(NodeId from, uint64_t round);
    void on_link_lost(NodeId node);
    void on_tick();

  private:
    struct Voter {
        NodeId node = 0;
        uint64_t asked = 0, answered = 0;
        bool is_quick = false;
    };
    const Voter* find(NodeId node) const;

    const GroupState& state_;
    std::vector<Voter> voters_;  // without this node
    uint64_t wanted_ = 0, round_ = 0, confirmed_ = 0;
    uint64_t round_at_tick_ = 0;
    uint64_t survey_round_ = 0;  // 0: no survey is open
    int64_t survey_at_ms_ = INT64_MIN;
    bool is_late_ = false;
};

}  // namespace torc::consensus
