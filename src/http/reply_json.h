// Converts RESP3 replies to JSON for the admin page. Maps become objects, and other aggregates arrays.
// Clients' bytes pass through readable(), while the server's texts, such as INFO, keep their line breaks.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct ShownReply {
    size_t size = 0;  // bytes of the reply in the input
    bool is_error = false;
    std::string json;  // an error becomes a string
};

/// Converts the first reply in `bytes`. Returns nothing while it is incomplete. Malformed input counts as one
/// error reply that takes all bytes.
std::optional<ShownReply> reply_as_json(std::string_view bytes);

/// Returns a JSON string, including its quotes.
std::string json_string(std::string_view bytes);

/// Returns views of the strings in an array reply, and nothing for any other reply.
std::vector<std::string_view> strings_of(std::string_view reply);

}  // namespace torc
