#include "cluster/wire/cell_name.h"

#include <array>

#include "cluster/wire/slots.h"

namespace torc {
namespace {

using SlotTag = std::array<char, 2>;

/// CRC16 maps the strings of two bytes to its values one to one, so each slot has four of them. A slot's tag
/// is the highest that has no '}'. Tags are on disk: this choice must never change.
std::array<SlotTag, kSlots> make_slot_tags() {
    std::array<SlotTag, kSlots> tags{};
    for (unsigned bytes = 0; bytes <= 0xffff; ++bytes) {
        const SlotTag tag = {static_cast<char>(bytes >> 8), static_cast<char>(bytes & 0xff)};
        if (tag[0] != '}' && tag[1] != '}') tags[crc16({tag.data(), tag.size()}) % kSlots] = tag;
    }
    return tags;
}

const SlotTag& tag_of_slot(SlotId slot) {
    static const std::array<SlotTag, kSlots> tags = make_slot_tags();
    return tags[slot];
}

}  // namespace

std::string lock_table_name(ShardId shard, bool is_linearizable, std::string_view datacenter) {
    const SlotTag& tag = tag_of_slot(static_cast<SlotId>(shard * kSlotsPerShard));
    std::string name(kCellNameMarker);
    name.append({is_linearizable ? 'L' : 'D', '{', tag[0], tag[1], '}'});
    if (!is_linearizable) name.append(datacenter);
    return name;
}

void CellName::add_header(DbId db, SlotId slot) {
    const SlotTag& tag = tag_of_slot(slot);
    with_header_.reserve(kCellNameHeaderBytes + name_.size());
    with_header_.append(kCellNameMarker);
    with_header_.append({'{', tag[0], tag[1], '}', static_cast<char>(db)});
    with_header_.append(name_);
    name_ = with_header_;
}

}  // namespace torc
