#include "node/local/psync/change_stream.h"

#include <algorithm>

#include "resp/command_text.h"

namespace torc {

void ChangeStream::append(std::string_view command) {
    end_ += command.size();
    while (!command.empty()) {
        if (blocks_.empty() || blocks_.back().size() == kBlockBytes)
            blocks_.emplace_back().reserve(kBlockBytes);
        const size_t taken = std::min(command.size(), kBlockBytes - blocks_.back().size());
        blocks_.back() += command.substr(0, taken);
        command.remove_prefix(taken);
    }
}

void ChangeStream::append(const ChangeDraft& draft) {
    std::string before;
    if (db_ != draft.first_db()) append_command(before, {"SELECT", std::to_string(draft.first_db())});
    db_ = draft.last_db();
    const bool together = draft.commands() > 1;
    if (together) append_command(before, {"MULTI"});
    append(before);
    append(draft.text());
    if (!together) return;
    std::string after;
    append_command(after, {"EXEC"});
    append(after);
}

size_t ChangeStream::read(uint64_t offset, size_t limit, Buffer& to) const {
    const size_t wanted = std::min<uint64_t>(limit, end_ - offset);
    for (size_t left = wanted; left != 0;) {
        const uint64_t at = offset - first_;
        const std::string_view block = blocks_[at / kBlockBytes];
        const std::string_view piece = block.substr(at % kBlockBytes, left);
        to.append(piece);
        offset += piece.size();
        left -= piece.size();
    }
    return wanted;
}

void ChangeStream::trim(uint64_t offset) {
    while (blocks_.size() > 1 && first_ + kBlockBytes <= offset) {
        blocks_.pop_front();
        first_ += kBlockBytes;
    }
}

}  // namespace torc
