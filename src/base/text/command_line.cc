#include "base/text/command_line.h"

#include <getopt.h>

namespace torc {

void CommandLine::flag(std::string name, std::function<void()> set) {
    declared_.push_back({std::move(name), false, [set = std::move(set)](const std::string&) {
                             set();
                             return Result<void>();
                         }});
}

void CommandLine::flag(std::string name, bool& into, bool value) {
    flag(std::move(name), [&into, value] { into = value; });
}

void CommandLine::option(std::string name, Setter set) {
    declared_.push_back({std::move(name), true, std::move(set)});
}

void CommandLine::option(std::string name, std::string& into) {
    option(std::move(name), [&into](const std::string& value) {
        into = value;
        return Result<void>();
    });
}

std::unexpected<Error> CommandLine::usage_error(const std::string& problem) const {
    return fail(ErrorKind::invalid, problem + "; " + help_);
}

Result<std::vector<std::string>> CommandLine::parse(std::span<const std::string> arguments,
                                                    size_t max_operands) const {
    std::vector<::option> table;
    table.reserve(declared_.size() + 1);
    for (const Declared& declared : declared_)
        table.push_back(
            {declared.name.c_str() + 2, declared.has_value ? required_argument : no_argument, nullptr, 0});
    table.emplace_back();

    std::vector<std::string> words = {""};  // in place of the program's name
    words.insert(words.end(), arguments.begin(), arguments.end());
    std::vector<char*> argv(words.size() + 1, nullptr);
    for (size_t i = 0; i < words.size(); ++i) argv[i] = words[i].data();

    constexpr int kOperand = 1;
    std::vector<std::string> operands;
    optind = 0;  // resets getopt_long
    for (size_t at = 1; at < words.size(); at = static_cast<size_t>(optind)) {
        const std::string& word = words[at];
        int index = 0;
        // "-" returns operands in their order, and ":" keeps getopt_long from printing errors.
        const int found =
            ::getopt_long(static_cast<int>(words.size()), argv.data(), "-:", table.data(), &index);
        if (found == ':') return usage_error(word + " needs a value");
        if (found == kOperand && word != "-") {
            if (operands.size() == max_operands) return usage_error("unexpected argument " + word);
            operands.push_back(word);
            continue;
        }
        if (found != 0 || declared_[index].name != word.substr(0, word.find('=')))
            return usage_error("unknown option " + word);
        const Declared& declared = declared_[index];
        if (auto set = declared.set(declared.has_value ? optarg : ""); !set) return fail(set.error());
    }
    return operands;
}

}  // namespace torc
