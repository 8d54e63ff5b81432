#include "server/migrate/command_link.h"

#include <array>

#include "resp/command_text.h"
#include "resp/reply_reader.h"

namespace torc {

void CommandLink::add(std::span<const std::string_view> words) {
    append_command(unsent_, words);
    ++commands_;
}

CommandLink::Answers CommandLink::exchange(SourceSocket::Time longest) {
    Answers answers;
    const size_t wanted = std::exchange(commands_, 0);
    if (!socket_.write(std::exchange(unsent_, {}), longest)) {
        answers.failure = Answers::Failure::writing;
        return answers;
    }
    std::string input;
    std::array<char, 64 << 10> piece;
    while (answers.replies.size() < wanted) {
        if (const size_t size = reply_size(input); size != 0) {
            answers.replies.push_back(reply_tree(input));
            input.erase(0, size);
            continue;
        }
        const auto got = socket_.read(piece, longest);
        if (!got || *got == 0 || input.size() > longest_reply_bytes_) {
            answers.failure = Answers::Failure::reading;
            answers.timed_out = got.has_value();
            break;
        }
        input.append(piece.data(), *got);
    }
    return answers;
}

}  // namespace torc
