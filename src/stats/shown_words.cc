#include "stats/shown_words.h"

#include <algorithm>

#include "base/config/directive.h"
#include "commands/command_table.h"

namespace torc {
namespace {

/// An unknown name may be a misspelling of a secret one.
bool may_have_secret_value(std::string_view name) {
    const Directive* const directive = find_directive(name);
    return directive == nullptr || directive->is_secret;
}

}  // namespace

ShownWords::ShownWords(const CommandSpec& spec, Args args) : args_(args) {
    if (spec.secrets != Secrets::inner_command) {
        hide_secrets(spec, 0);
        return;
    }
    // The call may be malformed, so the inner command is looked for at every position.
    for (size_t at = 1; at < args.size(); ++at) {
        const CommandSpec* const inner = CommandTable::instance().row_for(args.subspan(at));
        if (inner == nullptr || inner->secrets == Secrets::none || inner->secrets == Secrets::inner_command)
            continue;
        hide_secrets(*inner, at);
        return;
    }
}

void ShownWords::hide_secrets(const CommandSpec& spec, size_t start) {
    const size_t first = start + spec.first_secret;
    switch (spec.secrets) {
        case Secrets::all:
            return hide(first, args_.size());
        case Secrets::user_and_password:
            for (size_t i = first; i < args_.size(); ++i)
                if (word_is(args_[i], "auth")) hide(i + 1, 2);
            return;
        case Secrets::auth_or_auth2:
            for (size_t i = first; i < args_.size(); ++i) {
                if (word_is(args_[i], "auth")) hide(i + 1, 1);
                if (word_is(args_[i], "auth2")) hide(i + 1, 2);
            }
            return;
        case Secrets::directive_values:
            for (size_t i = first; i < args_.size(); i += 2)
                if (may_have_secret_value(args_[i])) hide(i + 1, 1);
            return;
        case Secrets::none:
        case Secrets::inner_command:
            return;
    }
}

void ShownWords::hide(size_t from, size_t count) {
    if (from >= args_.size()) return;
    if (copy_.empty()) copy_.assign(args_.begin(), args_.end());
    std::fill_n(copy_.begin() + static_cast<std::ptrdiff_t>(from), std::min(count, copy_.size() - from),
                "(redacted)");
}

}  // namespace torc
