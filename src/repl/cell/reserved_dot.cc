#include "repl/cell/reserved_dot.h"

#include <algorithm>
#include <array>

#include "base/bytes/coding.h"
#include "base/mutant.h"
#include "repl/cell/cell.h"
#include "repl/collection/cell_value.h"
#include "repl/versions/cell_codec.h"

namespace torc {
namespace {

/// Replicas purge a tombstone one after another. Only a counter's has a part in the next write.
uint64_t digest_of_base(std::string_view bytes, const Cell& cell) {
    if (bytes.empty()) return 0;
    const CellView view = CellView::of_valid(bytes);
    return view.exists() || !cell.totals.empty() ? view.digest() : 0;
}

}  // namespace

ReservedDot ReservedDot::reserve(std::string_view bytes, WriteStamp next) {
    const Cell cell = decode_valid_cell(bytes);
    next.least_birth = std::max(next.least_birth, totals_hidden_before(cell));
    ReservedDot reserved{{next.actor, next.stamp, next.stamp}, next.split_began, digest_of_base(bytes, cell)};
    for (const Dot& entry : cell.context)
        if (cell.own && next.continues(entry)) reserved.dot.birth = entry.birth;
    return reserved;
}

std::optional<ReservedDot> ReservedDot::decode(std::string_view bytes) {
    std::array<uint64_t, 5> numbers{};
    if (bytes.size() != sizeof numbers) return std::nullopt;
    for (size_t i = 0; i < numbers.size(); ++i)
        numbers.at(i) = load_le<uint64_t>(&bytes[i * sizeof(uint64_t)]);
    const auto [actor, birth, stamp, split_began, digest] = numbers;
    if (birth == 0 || birth > stamp) return std::nullopt;
    return ReservedDot{{actor, birth, stamp}, split_began, digest};
}

std::string ReservedDot::encode() const {
    std::string bytes;
    for (const uint64_t number : {dot.actor, dot.birth, dot.stamp, split_began, digest})
        append_le<uint64_t>(bytes, number);
    return bytes;
}

ReservedDot::Fit ReservedDot::fit(std::string_view bytes, uint64_t part) const {
    const Cell cell = decode_valid_cell(bytes);
    const Dot* const entry = find_entry(cell.context, dot);
    const auto has_part = [&](uint64_t number) {
        return entry != nullptr && entry->stamp > dot.stamp + number * kStampsPerPart;
    };
    if (has_part(part) && !mutant("used-dot-unnoticed")) return Fit::used;
    if (part != 0) return has_part(part - 1) ? Fit::unused : Fit::overtaken;
    if (has_retired(cell, dot)) return Fit::overtaken;
    return digest_of_base(bytes, cell) == digest || mutant("dot-used-on-any-cell") ? Fit::unused
                                                                                   : Fit::overtaken;
}

WriteStamp ReservedDot::given_to(ActorId applier, uint64_t part) const {
    return {.actor = dot.actor,
            .stamp = dot.stamp + part * kStampsPerPart,
            .split_began = split_began,
            .may_name_places = true,
            .birth = dot.birth,
            .is_foreign = applier != dot.actor};
}

WriteStamp next_given_stamp(WriteStamp given, std::string_view bytes) {
    const Cell cell = decode_valid_cell(bytes);
    if (const Dot* const entry = find_entry(cell.context, {given.actor, given.birth}))
        given.stamp = std::max(given.stamp, entry->stamp);
    ++given.stamp;
    return given;
}

}  // namespace torc
