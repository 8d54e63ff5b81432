// The command line of a tool, parsed by getopt_long: `--name`, `--name value`, `--name=value` and operands,
// in any order. Names must be written in full, so that `--rep` never means `--repair` or `--replace`.
//
// The server doesn't use this: its arguments are directives (config/config_file.h).
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"

namespace torc {

/// Names are given with their dashes. Variables that options set must outlive parse().
class CommandLine {
  public:
    using Setter = std::function<Result<void>(const std::string& value)>;

    /// `help` ends every usage error, as in "see torc --help".
    explicit CommandLine(std::string help) : help_(std::move(help)) {}

    /// Declares an option without a value.
    void flag(std::string name, std::function<void()> set);
    void flag(std::string name, bool& into, bool value = true);
    /// Declares an option with a value. An error from `set` ends the parsing.
    void option(std::string name, Setter set);
    void option(std::string name, std::string& into);

    /// Applies the options from left to right and returns the operands. `arguments` excludes the program's
    /// name. Fails with ErrorKind::invalid on an unknown option, a missing value or too many operands. Not
    /// thread-safe, because getopt_long keeps its state in globals.
    Result<std::vector<std::string>> parse(std::span<const std::string> arguments, size_t max_operands) const;

  private:
    struct Declared {
        std::string name;
        bool has_value = false;
        Setter set;
    };

    std::unexpected<Error> usage_error(const std::string& problem) const;

    std::string help_;
    std::vector<Declared> declared_;
};

}  // namespace torc
