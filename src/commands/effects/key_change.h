// The changes that the keyspace notes while a command runs, and the keyspace events that are made of them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace torc {

struct KeyChange {
    enum class What : uint8_t {
        missed,  // a read found nothing
        expired,
        last_field_expired,  // which removes the hash
        evicted,
        added,  // the key is new
        changed,
        removed,
        flushed,  // any key may have changed; `key` is empty
        named,    // the command has added an event itself (Keyspace::add_event)
    };
    What what;
    DbId db;  // the logical database
    std::string key;
    std::string_view event = {};           // only for `named`
    std::vector<std::string> fields = {};  // of a hash, if a listener wants their names
    bool changes_type = false;             // only for `changed`
};

/// One keyspace event, as listeners get it.
struct KeyEvent {
    char kind;  // its letter in notify-keyspace-events
    DbId db;
    std::string_view name;
    std::string key;
    std::vector<std::string> fields = {};  // of a hash, for the subkey channels
};

}  // namespace torc
