// The options IDMP and IDMPAUTO of XADD, and the commands XCFGSET and XIDMPRECORD, of Redis 8.6.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "commands/call.h"
#include "types/stream/stream_producers.h"
#include "types/stream/stream_value.h"

namespace torc {

struct IdempotencyOption {
    std::string_view producer;  // empty: the option isn't given
    std::string_view message;   // empty: IDMPAUTO
    bool is_replayed = false;   // REPLAYED: a Redis primary has chosen the entry's id, which follows

    bool is_given() const { return !producer.empty(); }
    /// The id of the message. IDMPAUTO makes it from the entry's names and values, in any order of the pairs.
    /// That id equals the one of Redis, so a retry after an import is recognized.
    std::string message_of(Args entry) const;
};

/// The number of words of the option at args[at], with its values; 0 if there is no such option.
size_t idempotency_option_words(Args args, size_t at);
/// Reads that option. Returns false if it has replied with an error.
bool take_idempotency_option(Call& call, size_t at, IdempotencyOption& option);

StreamProducers producers_of(Call& call, StreamValue& stream);

}  // namespace torc
