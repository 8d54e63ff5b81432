// The responder's side of an exchange (exchange.h): the answer to one request, from the copy as it is now.
// The answer is made in steps, because the copy may have to read its disk or leave the thread to clients.
//
// Thread rule: as the copy.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "repl/merkle/exchange.h"
#include "repl/merkle/exchange_message.h"

namespace torc {

class ExchangeAnswer {
  public:
    explicit ExchangeAnswer(std::string_view request);
    ExchangeAnswer(const ExchangeAnswer&) = delete;
    ExchangeAnswer& operator=(const ExchangeAnswer&) = delete;

    /// Null if it is malformed.
    const ExchangeRequest* request() const { return request_ ? &*request_ : nullptr; }

    /// `refused`: the request is malformed, or asks for too large a cell. A stream is refused too, because
    /// the caller must read it on a thread that may block.
    enum class State : uint8_t { later, done, refused };
    State step(ExchangeCopy& copy);
    /// After `later`, this answers as much of the request as is done, and is empty if nothing is.
    std::string reply() const;

  private:
    State answer(ExchangeCopy& copy, const RootsRequest& request);
    State answer(ExchangeCopy& copy, const LeavesRequest& request);
    State answer(ExchangeCopy& copy, const RangesRequest& request);
    State answer(ExchangeCopy& copy, const PushRequest& request);
    State answer(ExchangeCopy& copy, const PullRequest& request);
    static State answer(ExchangeCopy&, const StreamRequest&) { return State::refused; }
    bool list(const KeyRange& range, std::string_view after, RangeContent& content);

    const std::string request_bytes_;
    const std::optional<ExchangeRequest> request_;

    std::string hashes_;  // the reply to roots or leaves
    RangesReply ranges_;
    PushReply pushed_;
    PullReply pulled_;
    std::deque<LeafListing> listings_;  // `ranges_` refers into them
    std::deque<std::string> cells_;     // and `pulled_` into these
    size_t listed_ = 0;                 // keys in `listings_`
    size_t keys_ = 0, bytes_ = 0;       // in the reply so far
};

}  // namespace torc
