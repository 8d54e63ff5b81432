// The counts of what a restore has done, or would do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/restore/past_value.h"

namespace torc {

/// A number of keys, libraries or indexes, with a few of their names.
struct NamedCount {
    static constexpr size_t kMaxExamples = 5;

    uint64_t count = 0;
    std::vector<std::string> examples;  // quoted for people

    /// `remark` follows the name in parentheses.
    void add(unsigned db, std::string_view name, std::string_view remark = {});
    void add(const NamedCount& other);
};

struct RestoreReport {
    NamedCount written;    // with `replace`, this includes the keys that existed; a dry run tells them apart
    NamedCount replaced;   // only in a dry run
    NamedCount unchanged;  // only in a dry run: the target has the same value and expiry
    NamedCount kept;       // the target has a key of that name. In a dry run: with another value
    NamedCount deleted;
    NamedCount expired;  // since the moment
    NamedCount damaged;
    NamedCount refused;  // by the target
    uint64_t expired_fields = 0;
    NamedCount libraries_written, libraries_kept, libraries_deleted;
    NamedCount indexes_written, indexes_kept, indexes_deleted;
    NamedCount users_written, prefixes_written, settings_written, rules_written;  // of the setup
    NamedCount setup_missing, setup_kept, setup_refused;  // the target lacks it, has it otherwise, refuses it
    std::vector<std::string> remarks;                     // whole lines

    /// Counts what is left out of the value. Returns false if that is all of it.
    bool admits(unsigned db, std::string_view key, const PastValue& value);
    void add(const RestoreReport& other);
    /// One line for each count that isn't zero, and always one for `written`.
    std::vector<std::string> lines(bool is_dry_run) const;
};

}  // namespace torc
