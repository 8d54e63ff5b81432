// One command that was split over several nodes or slots: collects the parts' replies and puts them together
// in the order of the question. Not atomic across slots, as docs/reference/commands.md says of each such
// command.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "cluster/wire/colocation.h"
#include "commands/command.h"
#include "node/local/clients/reply_queue.h"

namespace torc {

class Gather : public std::enable_shared_from_this<Gather> {
  public:
    Gather(GatherKind kind, bool resp3, ReplyTicket ticket)
        : kind_(kind), resp3_(resp3), ticket_(std::move(ticket)) {}

    /// A part is expected; `places`: where its elements belong. Returns its number. All before the last
    /// part(). The first part of GatherKind::pages has the two slots of combine_scans() as its places.
    size_t expect(std::vector<size_t> places = {});
    /// GatherKind::pages needs the slots of the keys.
    void use_slots_of(Colocation colocation) { colocation_ = std::move(colocation); }
    const ReplyTicket& ticket() const { return ticket_; }
    void seed(uint64_t random) { rng_ = Rng(random); }
    /// The whole is an error when the parts' replies are larger than this together.
    void bound(size_t most_bytes) { room_bytes_ = most_bytes; }
    /// Its parts write: `-NOREPLICAS` is the whole's error only where none of them may have been applied.
    void note_writes() { writes_ = true; }
    void keep_until_done(std::shared_ptr<void> mark) { mark_ = std::move(mark); }
    /// When the last is in, the ticket gets the whole. An error of any part is the whole's, except as
    /// walk_replies.h says.
    void part(size_t number, std::string_view reply);

  private:
    std::vector<std::string_view> replies() const;
    std::string combine() const;
    // Each returns nothing if a part's reply has the wrong form.
    std::optional<std::string> combine_by_kind() const;
    std::optional<std::string> sum() const;
    std::optional<std::string> elements_in_order() const;
    std::optional<std::string> distinct_elements() const;
    std::optional<std::string> minimum() const;
    std::string any_reply() const;
    std::string null() const { return resp3_ ? "_\r\n" : "$-1\r\n"; }

    struct Part {
        std::vector<size_t> places;
        std::string reply;
        bool here = false;
    };
    const GatherKind kind_;
    const bool resp3_;
    const ReplyTicket ticket_;
    std::vector<Part> parts_;
    std::shared_ptr<void> mark_;
    Colocation colocation_;
    size_t missing_ = 0;
    size_t room_bytes_ = SIZE_MAX;
    bool writes_ = false;
    mutable Rng rng_{1};
};

/// The elements of a RESP array of bulk strings, nulls and integers, each as its own bytes; nothing when it's
/// none.
bool split_array(std::string_view reply, std::vector<std::string_view>& elements);

}  // namespace torc
