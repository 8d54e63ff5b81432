#include "base/text/redaction.h"

#include <cctype>

namespace torc {
namespace {

/// A single quote after a letter or digit is an apostrophe.
bool opens_quotation(std::string_view message, size_t at) {
    if (message[at] != '\'') return message[at] == '"';
    return at == 0 || std::isalnum(static_cast<unsigned char>(message[at - 1])) == 0;
}

/// Returns the position of the closing quote, or the message's size.
size_t end_of_quotation(std::string_view message, size_t open) {
    if (message[open] == '\'') {
        const size_t last = message.find_last_of("'\"");
        return last == open ? message.size() : last;
    }
    for (size_t at = open + 1; at < message.size(); at += message[at] == '\\' ? 2 : 1)
        if (message[at] == '"') return at;
    return message.size();
}

}  // namespace

std::string without_quotations(std::string_view message) {
    std::string shown;
    for (size_t at = 0; at < message.size(); ++at) {
        if (opens_quotation(message, at)) {
            const size_t open = at;
            at = end_of_quotation(message, open);
            shown += at == open + 1 ? message.substr(open, 2) : "*redacted*";
        } else {
            shown += message[at];
        }
    }
    return shown;
}

}  // namespace torc
