#include "repl/collection/single_edit.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "base/bytes/varint.h"
#include "base/scratch.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/list_places.h"

namespace torc {
namespace {

/// The offset behind the write (collection_parts.h) that begins at `at`, if it has no origin: two varints.
inline size_t skip_write(std::string_view dots, size_t at) {
    if (at + 8 <= dots.size()) {
        const uint64_t ends = ~load_le<uint64_t>(&dots[at]) & 0x8080808080808080;
        if (const uint64_t later = ends & (ends - 1); later != 0)
            return at + static_cast<size_t>(std::countr_zero(later)) / 8 + 1;
    }
    for (int left = 2; left != 0; ++at) left -= static_cast<uint8_t>(dots[at]) < 0x80 ? 1 : 0;
    return at;
}

inline bool has_origin(char first_of_write) {
    return static_cast<Atom::Role>(first_of_write & 3) == kOriginMarkInRecord;
}

/// Like skip_write(), for any write.
inline size_t skip_write_and_origin(std::string_view dots, size_t at) {
    size_t end = skip_write(dots, at);
    if (has_origin(dots[at]))
        while (static_cast<uint8_t>(dots[end++]) >= 0x80) {
        }
    return end;
}

/// Walks the dots of a sound list.
struct ListDots {
    std::string_view dots;
    size_t at = 0;
    // Of the last one passed.
    int64_t place = 0;
    bool is_named = false;

    /// Returns its write.
    [[gnu::always_inline]] std::string_view pass() {
        const std::string_view write(&dots[at], skip_write(dots, at) - at);
        at += write.size();
        uint64_t distance = take_distance();
        is_named = distance == kNameFollows;
        if (__builtin_expect(is_named, 0)) {
            const uint64_t name_bytes = take_distance();
            at += name_bytes;
            distance = take_distance();
        }
        place += static_cast<int64_t>((distance >> 1) ^ (0 - (distance & 1)));
        return write;
    }
    [[gnu::always_inline]] void pass(size_t count) {
        while (count != 0) {
            const std::string_view write = pass();
            --count;
            count -= pass_alike(write, count);
        }
    }
    /// Passes up to `max_dots` dots whose write has varints as long as those of `model`, and whose distance
    /// is that of a push. Their offsets don't depend on each other, and their distances are added up
    /// undecoded.
    [[gnu::always_inline]] size_t pass_alike(std::string_view model, size_t max_dots) {
        constexpr size_t kMaxRead = 12, kMaxAdded = 512;  // more would overflow a sum of 16 bits
        if (model.size() > 8 || at + kMaxRead > dots.size()) return 0;
        const uint64_t mask = uint64_t{0x8080808080808080} >> 8 * (8 - model.size());
        const uint64_t shape = load_le<uint64_t>(model.data()) & mask;
        uint32_t even = 0, odd = 0;  // two sums each: of the distances' bytes 0 and 2, and 1 and 3
        size_t passed = 0;
        for (max_dots = std::min(max_dots, kMaxAdded); passed != max_dots && at + kMaxRead <= dots.size();
             ++passed) {
            const auto distance = load_le<uint32_t>(&dots[at + model.size()]);
            if ((load_le<uint64_t>(&dots[at]) & mask) != shape || (distance & 0x80808081) != 0x00808080)
                break;
            even += distance & 0x007f007f;
            odd += distance >> 8 & 0x007f007f;
            at += model.size() + 4;
        }
        const int64_t twice = int64_t{even & 0xffff} + (int64_t{odd & 0xffff} << 7) +
                              (int64_t{even >> 16} << 14) + (int64_t{odd >> 16} << 21);
        place += twice / 2;
        return passed;
    }
    /// The distances that pushes leave take four bytes.
    [[gnu::always_inline]] uint64_t take_distance() {
        const uint32_t word = at + 4 <= dots.size() ? load_le<uint32_t>(&dots[at]) : 0;
        if ((word & 0x80808080) == 0x00808080) {
            at += 4;
            return (word & 0x7f) | (word >> 1 & 0x3f80) | (word >> 2 & 0x1fc000) | (word >> 3 & 0xfe00000);
        }
        const char* from = &dots[at];
        const uint64_t distance = read_varint(from);
        at = static_cast<size_t>(from - dots.data());
        return distance;
    }
};

class SingleEdit {
  public:
    SingleEdit(const CollectedCell& old, const SingleChange& change, const Dot& dot, Intent intent)
        : old_(old), change_(change), dot_(dot), intent_(intent), sum_(old.sum) {}
    SingleEdit(const SingleEdit&) = delete;
    SingleEdit& operator=(const SingleEdit&) = delete;

    /// False if the change needs more than a splice. size() and write() may be called after a success.
    bool run() { return old_.type == ValueType::list ? edit_list() : edit_named(); }
    size_t size(std::string_view record) const;
    /// The collection, as append_frame() writes it.
    void write(ByteWriter& to, std::string_view record) const;

  private:
    bool edit_named();
    bool edit_list();
    bool remove(std::string_view write, int64_t place);
    bool add(int64_t place);
    void add_place(int64_t place, int64_t before) { fresh_end_ = store_place(fresh_end_, place, before); }
    size_t offset_of(size_t index) const;
    std::string_view between(size_t begin, size_t end) const {
        return {old_.dots.data() + begin, end - begin};
    }
    std::string_view fresh() const { return {fresh_.data(), fresh_end_}; }
    size_t elements() const { return old_.elements + (change_.come ? 1 : 0) - (change_.gone ? 1 : 0); }
    size_t dots_size() const { return dots_[0].size() + dots_[1].size() + dots_[2].size() + dots_[3].size(); }

    const CollectedCell& old_;
    const SingleChange& change_;
    const Dot dot_;
    const Intent intent_;
    // The new element gets these two.
    Atom::Role role_ = intent_ == Intent::store ? Atom::Role::stored : Atom::Role::added;
    Stamp origin_ = 0;
    uint64_t sum_;
    size_t writer_ = SIZE_MAX;  // the table index of the new element's writer
    std::array<char, 2 * (kMaxEncodedWriteBytes + kLongestVarint)>
        fresh_{};  // dots that aren't copied: two, with their places
    char* fresh_end_ = fresh_.data();
    std::array<std::string_view, 4> dots_;  // the result
};

size_t SingleEdit::size(std::string_view record) const {
    constexpr size_t kFixedBytes = 1 + sizeof sum_ + 2;  // the type, the sum, and that nothing stands beside
    return kFixedBytes + varint_size(old_.writers.count) + old_.writers.bytes().size() +
           varint_size(elements()) + varint_size(dots_size()) + dots_size() + record.size();
}

void SingleEdit::write(ByteWriter& to, std::string_view record) const {
    to.fixed(static_cast<uint8_t>(old_.type));
    to.fixed(sum_);
    old_.writers.write_with_stamp(to, writer_, dot_.stamp);
    to.varint(elements());
    to.varint(dots_size());
    for (const std::string_view part : dots_) to.bytes(part);
    to.fixed(uint16_t{0});
    to.bytes(record);
}

bool SingleEdit::remove(std::string_view write, int64_t place) {
    const char* from = write.data();
    const uint64_t first = read_varint(from);
    const Dot latest = old_.writers[first >> 2];
    const Dot dot{latest.actor, latest.birth, latest.birth + read_varint(from)};
    Atom atom{{change_.gone->name}, dot, place, static_cast<Atom::Role>(first & 3)};
    if (has_origin(write.front())) set_origin(atom, read_varint(from));
    const bool is_followed = change_.come && same_entry(dot, dot_);
    // Its writer's next latest dot would have to be searched for.
    if (!is_part(atom) || (!is_followed && dot.stamp == latest.stamp)) return false;
    if (intent_ != Intent::store && change_.come->name == atom.element.name) {
        if (!is_followed) return false;  // it gets parts
        role_ = atom.role;
        origin_ = origin_after(atom, intent_);
    }
    sum_ ^= sum_of(atom);
    return true;
}

bool SingleEdit::add(int64_t place) {
    writer_ = 0;
    while (writer_ < old_.writers.count && !same_entry(old_.writers[writer_], dot_)) ++writer_;
    if (writer_ == old_.writers.count || old_.writers[writer_].stamp > dot_.stamp) return false;
    if (origin_ == dot_.stamp) return false;  // a peer's cell may claim that, but an origin is older
    const Atom atom{{change_.come->name}, dot_, place, role_, origin_};
    sum_ ^= sum_of(atom);
    fresh_end_ = store_write(fresh_end_, writer_, atom);
    return true;
}

size_t SingleEdit::offset_of(size_t index) const {
    if (index == old_.elements) return old_.dots.size();
    size_t at = 0;
    for (; index != 0; --index) at = skip_write_and_origin(old_.dots, at);
    return at;
}

/// A new score may move its member: a dot is cut out at one offset, and one is put in at another.
bool SingleEdit::edit_named() {
    const auto &gone = change_.gone, &come = change_.come;
    const size_t cut = offset_of(gone ? gone->index : come->index);
    const size_t cut_end = gone ? skip_write_and_origin(old_.dots, cut) : cut;
    if ((gone && !remove(old_.dots.substr(cut), 0)) || (come && !add(0))) return false;
    if (gone && come && come->index > gone->index) {
        const size_t at = offset_of(come->index + 1);
        dots_ = {between(0, cut), between(cut_end, at), fresh(), old_.dots.substr(at)};
    } else {
        const size_t at = gone && come && come->index < gone->index ? offset_of(come->index) : cut;
        dots_ = {between(0, at), fresh(), between(at, cut), old_.dots.substr(cut_end)};
    }
    return true;
}

/// Places are distances, so the next element's is written again.
bool SingleEdit::edit_list() {
    const size_t index = change_.gone ? change_.gone->index : change_.come->index;
    const std::string_view dots = old_.dots;
    ListDots next{dots};
    next.pass(index);
    const size_t cut = next.at;
    int64_t left = next.place;
    if (change_.gone)
        if (const std::string_view write = next.pass(); next.is_named || !remove(write, next.place))
            return false;
    const std::string_view right = next.at == dots.size() ? std::string_view() : next.pass();
    if (!right.empty() && next.is_named) return false;
    if (change_.come) {
        PlaceRoom room(index == 0 ? std::nullopt : std::optional(left),
                       right.empty() ? std::nullopt : std::optional(next.place), 1);
        if (!room.is_ample()) return false;
        Rng draw = places_drawn_by(dot_);
        const int64_t drawn = room.next(draw);
        if (!add(drawn)) return false;
        add_place(drawn, std::exchange(left, drawn));
    }
    if (!right.empty()) {
        fresh_end_ = std::ranges::copy(right, fresh_end_).out;
        add_place(next.place, left);
    }
    dots_ = {between(0, cut), fresh(), dots.substr(next.at)};
    return true;
}

}  // namespace

[[gnu::flatten]] bool edit_single(std::string& out, const CollectedCell& old, const NextWrite& write,
                                  const SingleChange& change, std::string_view record, Intent intent) {
    if (old.beside != 0 || !change.is_found()) return false;
    if (intent != Intent::store && !(change.come && can_be_incremented(old.type))) return false;
    SingleEdit edit(old, change, write.dot(old), intent);
    if (!edit.run()) return false;
    const size_t size = edit.size(record);
    out.clear();
    ByteWriter to(out, max_head_bytes(old) + size);
    write_cell_head(to, old, write, old.own ? kCellOwn : 0);
    to.varint(size);
    edit.write(to, record);
    return true;
}

bool follows_by_single_edit(const CollectedCell& sound, const CollectedCell& next) {
    if (sound.beside != 0 || sound.type != next.type || sound.writers.count != next.writers.count)
        return false;
    const SingleChange change(sound.type, sound.record, next.record, SingleChange::Source::peer);
    if (!change.is_found()) return false;
    size_t writer = 0;  // the writer whose latest dot changes; any for a removal
    while (writer + 1 < next.writers.count && next.writers[writer] == sound.writers[writer]) ++writer;
    static thread_local std::string made;
    const auto comes_to_next = [&](Intent intent) {
        SingleEdit edit(sound, change, next.writers[writer], intent);
        if (!edit.run()) return false;
        made.clear();
        {
            ByteWriter to(made, edit.size(next.record));
            edit.write(to, next.record);
        }
        return made == next.collection;
    };
    const bool follows =
        comes_to_next(Intent::store) ||
        (change.come && can_be_incremented(next.type) &&
         (comes_to_next(Intent::increment) || comes_to_next(Intent::increment_without_origin)));
    release_if_large(made);
    return follows;
}

}  // namespace torc
