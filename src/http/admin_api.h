// What the admin page asks for and has done, as commands: whoever is signed in gets what these users may run
// anywhere. Answers are JSON. What changes something is a POST.
//
//   GET  /api/overview                             ring, members, who holds which slots
//   GET  /api/node?id=                             a node's INFO, last hour and slow commands; without id
//   this one's GET  /api/keys?db=&cursor=                     the largest keys of a step through the
//   keyspace, and the next cursor GET  /api/hot-keys?id=                         a node's HOTKEYS GET GET
//   /api/plan?kind=join|leave|replace&node=   what would move POST /api/drain node=      /api/meet
//   host=&port=      /api/forget node=&at=      /api/track-hot-keys id=&seconds=
//
// What is refused answers 409 (403 where the user may not) and {"error": ...}.
#pragma once

#include <optional>
#include <string_view>

#include "http/form.h"
#include "http/message.h"

namespace torc {

struct ApiCall {
    std::string_view method, path;
    HttpOutcome (*begin)(const Form& form);
};

/// Null when there's none.
const ApiCall* find_api_call(std::string_view path);

}  // namespace torc
