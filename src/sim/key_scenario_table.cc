#include "sim/key_scenario.h"

namespace torc {
namespace {

constexpr ScenarioStep kCreateExpiringString = {"SET $key v PX $ttl NX", "OK"};
constexpr ScenarioStep kCreateExpiringHash = {
    R"lua(EVAL "redis.call('HSET', KEYS[1], 'f', 'v') return redis.call('PEXPIRE', KEYS[1], $ttl)" 1 $key)lua",
    "1"};
constexpr ScenarioStep kCreateExpiringCounter = {
    R"lua(EVAL "redis.call('INCRBY', KEYS[1], 5) return redis.call('PEXPIRE', KEYS[1], $ttl)" 1 $key)lua",
    "1"};
constexpr ScenarioStep kCreateExpiringField = {"HSETEX $key FNX PX $ttl FIELDS 1 f v", "1"};

constexpr KeyScenario kKeyScenarios[] = {
    // Renewed expiries. A rival is sent after the old expiry, when a stale node would take the key for empty.
    {.name = "expire",
     .create = kCreateExpiringString,
     .write = {"EXPIRE $key 90000", "1"},
     .read = {"GET $key", "v"},
     .is_evictable = true},
    {.name = "persist",
     .create = kCreateExpiringString,
     .write = {"PERSIST $key", "1"},
     .rival = {"SET $key other NX", "OK"},
     .read = {"GET $key", "v"},
     .is_evictable = true},
    {.name = "expire-hash",
     .create = kCreateExpiringHash,
     .write = {"EXPIRE $key 90000", "1"},
     .rival = {"HSET $key other 1"},
     .read = {"HGET $key f", "v"},
     .is_evictable = true},
    {.name = "expire-counter",
     .create = kCreateExpiringCounter,
     .write = {"EXPIRE $key 90000", "1"},
     .rival = {"INCRBY $key 0", "0"},
     .read = {"GET $key", "5"},
     .is_evictable = true},
    {.name = "hexpire",
     .create = kCreateExpiringField,
     .write = {"HEXPIRE $key 90000 FIELDS 1 f", "1"},
     .read = {"HGET $key f", "v"}},
    {.name = "hpersist",
     .create = kCreateExpiringField,
     .write = {"HPERSIST $key FIELDS 1 f", "1"},
     .rival = {"HSET $key other 1"},
     .read = {"HGET $key f", "v"}},

    // Conditional writes, and changes of a part of a value.
    {.name = "lock",
     .write = {"SET $key alice NX", "OK"},
     .rival = {"SET $key bob NX", "OK"},
     .read = {"GET $key", "alice"},
     .is_exclusive = true},
    {.name = "session",
     .create = {"SET $key v NX", "OK"},
     .write = {"DEL $key", "1"},
     .rival = {"EXPIRE $key 90000", "1"},
     .read = {"GET $key", "nil"}},
    {.name = "update",
     .create = {"SET $key v NX", "OK"},
     .write = {"DEL $key", "1"},
     .rival = {"SET $key other XX", "OK"},
     .read = {"GET $key", "nil"}},
    {.name = "bits",
     .create = {"SETBIT $key 0 1", "0"},
     .write = {"SETBIT $key 1 1", "0"},
     .rival = {"SETBIT $key 2 1"},
     .read = {"GETBIT $key 1", "1"}},
    {.name = "json",
     .create = {R"(JSON.SET $key $ '{"a":0,"b":0}' NX)", "OK"},
     .write = {"JSON.SET $key $.a 1", "OK"},
     .rival = {"JSON.SET $key $.b 2"},
     .read = {"JSON.GET $key $.a", "[1]"}},
    {.name = "script",
     .create = {"SET $key free NX", "OK"},
     .write =
         {R"lua(EVAL "return redis.call('GET', KEYS[1]) == 'free' and redis.call('SET', KEYS[1], 'alice')" 1 $key)lua",
          "OK"},
     .rival =
         {R"lua(EVAL "return redis.call('GET', KEYS[1]) == 'free' and redis.call('SET', KEYS[1], 'bob')" 1 $key)lua",
          "OK"},
     .read = {"GET $key", "alice"},
     .is_exclusive = true},
};

}  // namespace

std::span<const KeyScenario> key_scenarios() {
    return kKeyScenarios;
}

}  // namespace torc
