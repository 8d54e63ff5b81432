#include "repl/cell/unseen_writes.h"

#include <algorithm>

#include "base/bytes/coding.h"
#include "repl/cell/cell_delta.h"
#include "repl/collection/collected_cell.h"
#include "repl/versions/cell_codec.h"

namespace torc {
namespace {

void append_to_dot_list(std::string& dots, const Dot& dot) {
    append_le<uint64_t>(dots, dot.actor);
    append_le<uint64_t>(dots, dot.birth);
    append_le<uint64_t>(dots, dot.stamp);
}

std::vector<Dot> read_dot_list(std::string_view dots) {
    std::vector<Dot> list;
    for (; dots.size() >= kDotSize; dots.remove_prefix(kDotSize)) list.push_back(load_dot(dots.data()));
    return list;
}

}  // namespace

void append_seen_writes(std::string& dots, std::string_view cell, ActorId writer) {
    const auto add = [&](const Dot& entry) {
        if (entry.actor != writer) append_to_dot_list(dots, entry);
    };
    if (const auto usual = read_valid_collected(cell)) {
        for (size_t i = 0; i < usual->context.count; ++i) add(usual->context[i]);
        return;
    }
    const Cell written = decode_valid_cell(cell);
    for (const Dot& entry : written.context) add(entry);
}

void append_unseen_writes(std::string& dots, std::string_view local, std::string_view change,
                          ActorId writer) {
    if (is_delta(change)) return append_seen_writes(dots, local, writer);
    const Cell written = decode_valid_cell(change);
    const Cell present = decode_valid_cell(local);
    for (const Dot& entry : present.context)
        if (entry.actor != writer && !covers(written, entry)) append_to_dot_list(dots, entry);
}

std::vector<Dot> uncovered_writes(std::string_view dots, std::string_view seen) {
    std::vector<Dot> covered = read_dot_list(seen), uncovered = read_dot_list(dots);
    std::ranges::sort(covered);
    std::erase_if(uncovered, [&covered](const Dot& dot) { return covers(covered, 0, dot); });
    return uncovered;
}

}  // namespace torc
