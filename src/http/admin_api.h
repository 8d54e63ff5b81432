// The JSON API of the admin page. Each call runs commands with the rights of the signed-in user.
//
//   GET  /api/overview                             the ring, its members and their slots
//   GET  /api/doctor                               the report of `torc doctor --json`
//   GET  /api/node?id=                             a node's INFO, last hour and slow log; default: this node
//   GET  /api/keys?db=&cursor=                     the largest keys of one SCAN step, and the next cursor
//   GET  /api/hot-keys?id=                         a node's HOTKEYS GET
//   GET  /api/plan?kind=join|leave|replace&node=   the shards that would move
//   POST /api/drain node=   /api/meet host=&port=   /api/forget node=&at=   /api/track-hot-keys id=&seconds=
//
// A refused call answers 409, or 403 if the user lacks the right, with {"error": ...}.
#pragma once

#include <optional>
#include <string_view>

#include "http/message.h"
#include "http/request_parts.h"

namespace torc {

struct ApiCall {
    std::string_view method, path;
    HttpOutcome (*begin)(const Form& form);
};

/// Returns null for an unknown path.
const ApiCall* find_api_call(std::string_view path);

}  // namespace torc
