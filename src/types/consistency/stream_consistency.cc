#include "types/consistency/stream_consistency.h"

#include <optional>
#include <string>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "types/common/stream_id.h"
#include "types/consistency/page_walk.h"
#include "types/list/paged_list.h"
#include "types/stream/entry_element.h"
#include "types/stream/pending_entries.h"

namespace torc {
namespace {
namespace stream_consistency_cc {

constexpr size_t kIdBytes = 16, kTimeBytes = 8, kNumberBytes = 4;

StreamId take_id(ByteReader& in) {
    return {in.fixed<uint64_t>(), in.fixed<uint64_t>()};
}

/// Checks a stream's entries, which it must get in their order.
class EntryCheck {
  public:
    /// Only the compact coding has `base_ms`.
    EntryCheck(std::string_view names, std::optional<uint64_t> base_ms, StreamId last_id)
        : base_ms_(base_ms), last_id_(last_id) {
        for (ByteReader in(names); !in.at_end();)
            for (uint64_t left = set_sizes_.emplace_back(in.varint()); left != 0 && in.ok(); --left)
                in.text();
    }

    bool accept(std::string_view entry) {
        ByteReader in(entry);
        const StreamId id{base_ms_.value_or(0) + in.varint(), in.varint()};
        const uint64_t set = in.varint();
        if (id <= std::exchange(previous_, id) || id > last_id_ || set > set_sizes_.size()) return false;
        for (uint64_t left = set == 0 ? in.varint() : set_sizes_[set - 1]; left != 0 && in.ok(); --left)
            in.bytes(stored_bytes(in.varint()));
        return in.ok() && in.at_end();
    }

  private:
    uint64_t stored_bytes(uint64_t head) const {
        if (!base_ms_) return head;
        return head % 2 == 0 ? head / 2 : (head / 2 + 1) / 2;
    }

    std::optional<uint64_t> base_ms_;
    StreamId last_id_;
    std::optional<StreamId> previous_;
    std::vector<uint64_t> set_sizes_;
};

/// Walks a SortedPages in the order of its keys.
class MapWalk {
  public:
    using Check = std::function<bool(std::string_view key, std::string_view value)>;

    MapWalk(PageWalk& walk, Check check) : walk_(walk), check_(std::move(check)) {}

    /// Takes the map's root from `in`.
    bool run(ByteReader& in) {
        const auto page = in.fixed<PageNumber>();
        const auto height = in.fixed<uint8_t>();
        return in.ok() && (page == PageNumbers::kNone || node(page, height));
    }

  private:
    bool node(PageNumber page, unsigned height) {
        return walk_.page(page, [&](std::string_view bytes) {
            for (ByteReader in(bytes); !in.at_end();) {
                const uint64_t key_bytes = in.varint(), value_bytes = in.varint();
                const std::string_view key = in.bytes(key_bytes), value = in.bytes(value_bytes);
                if (!in.ok() || !(height == 0 ? entry(key, value) : child(value, height - 1))) return false;
            }
            return !bytes.empty();
        });
    }
    bool child(std::string_view number, unsigned height) {
        return number.size() == sizeof(PageNumber) && node(load_le<PageNumber>(number.data()), height);
    }
    bool entry(std::string_view key, std::string_view value) {
        if (previous_ && key <= *previous_) return false;
        previous_ = key;
        return check_(key, value);
    }

    PageWalk& walk_;
    Check check_;
    std::optional<std::string> previous_;
};

/// Compares one group's pending entries with what its consumers and indexes say about them.
class GroupCheck {
  public:
    explicit GroupCheck(PageWalk& walk) : walk_(walk) {}

    /// Earlier releases put the pending entries of such a group into pages.
    bool listed(ByteReader in) {
        in.bytes(in.fixed<uint32_t>());
        in.bytes(kIdBytes + sizeof(int64_t));
        for (auto left = in.fixed<uint32_t>(); left != 0 && in.ok(); --left) {
            in.bytes(in.fixed<uint32_t>());
            in.bytes(2 * kTimeBytes);
            const auto number = in.fixed<uint32_t>();
            claimed_.owners.add({}, number, in.fixed<uint32_t>());
            in.bytes(kIdBytes);
        }
        return pending(in) && agrees();
    }

    bool paged(ByteReader in) {
        in.bytes(sizeof(uint64_t) + kIdBytes + sizeof(int64_t));
        claimed_.consumers = in.fixed<uint32_t>();
        in.bytes(sizeof(uint64_t));
        last_unindexed_ = take_id(in);
        if (!MapWalk(walk_, std::bind_front(&GroupCheck::by_name, this)).run(in) ||
            !MapWalk(walk_, std::bind_front(&GroupCheck::by_number, this)).run(in))
            return false;
        has_time_index_ = in.fixed<uint8_t>() != 0;
        if (has_time_index_ && !MapWalk(walk_, std::bind_front(&GroupCheck::by_time, this)).run(in))
            return false;
        return pending(in) && agrees();
    }

  private:
    struct Sums {
        uint64_t consumers = 0, pending = 0;
        ItemSum names, owners, by_consumer, by_time;
        bool operator==(const Sums&) const = default;
    };

    bool agrees() const { return !walk_.is_complete() || claimed_ == found_; }

    bool by_name(std::string_view name, std::string_view number) {
        ByteReader in(number);
        claimed_.names.add(name, in.fixed<uint32_t>());
        return in.ok() && in.at_end();
    }
    bool by_number(std::string_view key, std::string_view value) {
        const uint32_t number = __builtin_bswap32(ByteReader(key).fixed<uint32_t>());
        if (key.size() == kNumberBytes + kIdBytes) {
            claimed_.by_consumer.add(key.substr(kNumberBytes), number);
            return true;
        }
        ByteReader in(value);
        in.bytes(2 * kTimeBytes);
        claimed_.owners.add({}, number, in.fixed<uint32_t>());
        in.bytes(kIdBytes);
        found_.names.add(in.bytes(in.left()), number);
        ++found_.consumers;
        return in.ok() && key.size() == kNumberBytes;
    }
    bool by_time(std::string_view key, std::string_view /*value*/) {
        ByteReader in(key);
        const uint64_t delivered_ms = __builtin_bswap64(in.fixed<uint64_t>()) ^ (uint64_t{1} << 63);
        claimed_.by_time.add(in.bytes(kIdBytes), delivered_ms);
        return in.ok() && in.at_end();
    }

    bool pending(ByteReader& in) {
        claimed_.pending = in.fixed<uint32_t>();
        if (in.fixed<uint8_t>() == 0) return in.ok() && pending_run(in.bytes(in.left()));
        const CountedTree::Top top{{in.fixed<PageNumber>(), in.fixed<uint32_t>()}, in.fixed<uint8_t>()};
        return in.ok() && walk_.tree(top, [this](std::string_view leaf, uint64_t leaves) {
            return leaves == 1 && !leaf.empty() && pending_run(leaf);
        });
    }
    bool pending_run(std::string_view run) {
        for (ByteReader in(run); !in.at_end(); ++found_.pending) {
            const StreamId id = take_id(in);
            const auto delivered_ms = in.fixed<uint64_t>();
            in.bytes(sizeof(PendingEntry::deliveries));
            const auto consumer = in.fixed<uint32_t>();
            if (!in.ok() || id <= std::exchange(previous_, id)) return false;
            std::string name(kEntryNameBytes, '\0');
            write_entry_name(name.data(), id);
            found_.owners.add({}, consumer);
            if (id > last_unindexed_) found_.by_consumer.add(name, consumer);
            if (has_time_index_) found_.by_time.add(name, delivered_ms);
        }
        return true;
    }

    PageWalk& walk_;
    Sums claimed_, found_;
    StreamId last_unindexed_ = StreamId::highest();
    bool has_time_index_ = false;
    std::optional<StreamId> previous_;
};

bool groups_fit(std::string_view groups, PageWalk& walk) {
    ByteReader in(groups);
    if (!groups.empty() && load_le<uint32_t>(groups.data()) == 0) {
        in.bytes(sizeof(uint32_t));
        auto left = in.fixed<uint32_t>();
        in.bytes(sizeof(uint64_t));
        MapWalk by_name(walk, [&](std::string_view /*name*/, std::string_view group) {
            --left;
            return GroupCheck(walk).paged(ByteReader(group));
        });
        return by_name.run(in) && (left == 0 || !walk.is_complete());
    }
    while (!in.at_end())
        if (!GroupCheck(walk).listed(ByteReader(in.bytes(in.fixed<uint32_t>())))) return false;
    return true;
}

}  // namespace stream_consistency_cc
}  // namespace

bool stream_pages_fit(std::string_view root, PageSet& pages) {
    using namespace stream_consistency_cc;
    constexpr size_t kCounterBytes = 46, kCompactFlag = 1 << 15;
    ByteReader counters(root.substr(root.size() - kCounterBytes));
    const StreamId last_id = take_id(counters);
    counters.bytes(kIdBytes + sizeof(uint64_t));
    const size_t group_bytes = counters.fixed<uint32_t>(), name_bytes_and_flag = counters.fixed<uint16_t>();

    ByteReader in(root.substr(PagedList::kRecordBytes));
    const std::string_view names = in.bytes(name_bytes_and_flag % kCompactFlag),
                           groups = in.bytes(group_bytes);
    const bool is_compact = name_bytes_and_flag >= kCompactFlag;
    EntryCheck entries(names, is_compact ? std::optional(in.fixed<uint64_t>()) : std::nullopt, last_id);
    PageWalk walk(pages, bound_of(root));
    return walk.list(root.substr(0, PagedList::kRecordBytes),
                     std::bind_front(&EntryCheck::accept, &entries)) &&
           groups_fit(groups, walk);
}

}  // namespace torc
