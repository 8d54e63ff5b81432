// Commands of all types on a few keys (w:*), with deletions, expiry, renames and scripts among them. No
// oracle says what they leave when they race; mixed_checks.h has what must hold all the same.
//
// Thread rule: the simulator's.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "resp/reply_tree.h"

namespace torc {

/// Keys of the same slot are adjacent.
inline constexpr std::array<std::string_view, 4> kMixedKeys = {"w:{a}0", "w:{a}1", "w:{b}0", "w:{b}1"};

/// Generates the commands of one client.
class MixedCommands {
  public:
    /// `spans_slots`: some commands need one coordinator for all slots.
    /// `has_json` needs nodes with the server's own threshold for pages (SimCluster::Options::varies_paging).
    MixedCommands(uint64_t seed, bool spans_slots, bool has_json);

    /// The key that the last command was drawn for.
    std::string_view key() const { return kMixedKeys[key_]; }
    std::vector<std::string> next();
    /// After -WRONGTYPE it asks for the key's type, so that most commands fit.
    void hear(const ReplyTree& reply);

  private:
    std::vector<std::string> draw();
    std::vector<std::string> draw_script();
    std::string fill(std::string_view word);

    Rng rng_;
    bool spans_slots_;
    size_t family_count_;
    size_t key_ = 0;
    bool is_type_wrong_ = false;
    std::array<size_t, kMixedKeys.size()> families_{};  // the family of commands for each key
};

}  // namespace torc
