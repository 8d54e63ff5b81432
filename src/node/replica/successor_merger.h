// The shortest path of a replica, for what nearly every write is: one key whose new cell simply follows the
// one that is here. That is a string of the same writer, or an edit of a small collection
// (repl/cell/cell_edit.h). Such a write has seen all that this replica has, so there is no race to look for.
// MergeServer takes every message that this class declines.
//
// Thread rule: the worker's thread.
#pragma once

#include <string>
#include <string_view>

#include "node/peers/peer_layer.h"
#include "node/replica/logged_answers.h"
#include "node/replica/peer_request.h"

namespace torc {

class SuccessorMerger {
  public:
    SuccessorMerger(PeerLayer& peers, LoggedAnswers& answers) : peers_(peers), answers_(answers) {}

    /// Each stores and acknowledges the write, or returns false and has changed nothing. `hashed` is
    /// ArrivedMessage::key.
    bool merge(const Sender& from, const MergeMessage& message, const KeyRef& hashed);
    bool merge(const Sender& from, const PatchMessage& message, const KeyRef& hashed);

  private:
    bool lock_and_find(const Sender& from, const KeyRef& key, Record*& record);
    bool store(const Sender& from, uint64_t op, const KeyRef& key, Record* old, const CellView* before);

    PeerLayer& peers_;
    LoggedAnswers& answers_;
    std::string next_;  // scratch: the new cell
};

}  // namespace torc
