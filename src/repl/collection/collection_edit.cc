#include "repl/collection/collection_edit.h"

#include <algorithm>
#include <array>
#include <vector>

#include "repl/collection/collection_parts.h"
#include "repl/collection/element_total.h"
#include "repl/collection/list_places.h"
#include "repl/collection/racing_groups.h"

namespace torc {
namespace {

/// The most elements that an edit adds and removes. Beyond that, decoding the whole collection costs little
/// more.
constexpr size_t kMaxChanged = 64;

/// The range in which two records differ, between their common prefix and suffix.
struct Change {
    size_t first = 0;
    size_t old_end = 0, end = 0;

    Change(const Elements& before, const Elements& now) : old_end(before.size()), end(now.size()) {
        while (first < old_end && first < end && before[first] == now[first]) ++first;
        while (old_end > first && end > first && before[old_end - 1] == now[end - 1]) {
            --old_end;
            --end;
        }
    }
    size_t size() const { return old_end - first + end - first; }
};

class Edit {
  public:
    Edit(const CollectionHead& old, std::string_view record, const Dot& dot, const WriteStamp& stamp)
        : old_(old),
          dot_(dot),
          stamp_(stamp),
          record_(record),
          before_(old.type, old.record),
          now_(old.type, record),
          change_(before_, now_) {}

    bool run(std::string& out) {
        if (change_.size() > kMaxChanged || !read() || !read_others() || !choose_atoms() || !find_writers())
            return false;
        write(out);
        return true;
    }

  private:
    bool is_list() const { return old_.type == ValueType::list; }
    bool read();
    bool read_others();
    void renew_sight();
    bool choose_atoms();
    bool place_atoms();
    bool find_writers();
    void write(std::string& out) const;
    size_t writer_of(const Dot& dot) const;

    const CollectionHead& old_;
    const Dot& dot_;
    const WriteStamp& stamp_;
    const std::string_view record_;
    const Elements before_, now_;
    const Change change_;

    Few<Stamp, 4> latest_;          // each writer's latest unchanged dot, or 0
    Few<Atom, 2> gone_;             // the atoms between first and old_end
    Few<Atom, 2> come_;             // the atoms that replace them
    Atom left_, right_;             // the neighbours of the change, where it has any
    std::string_view head_, tail_;  // unchanged dots; a list's tail omits its first one
    DotList writers_;
    std::vector<Atom> beside_;
    uint64_t sum_of_sights_ = 0;  // of the added and removed sights
    Texts texts_;
};

/// Reads the dots in one pass.
[[gnu::flatten]] bool Edit::read() {
    latest_.assign(old_.writers.size(), 0);
    ByteReader from(old_.dots);
    const auto offset = [&] { return old_.dots.size() - from.left(); };
    int64_t place = 0;
    size_t tail = old_.dots.size();
    for (size_t i = 0; i < before_.size(); ++i) {
        if (i == change_.first) head_ = old_.dots.substr(0, offset());
        if (i == change_.old_end && !is_list()) tail = offset();
        uint64_t writer = 0;
        Atom atom{before_[i], {}};
        read_write(from, old_.writers, writer, atom);
        if (is_list()) read_name_and_place(from, place, atom);
        place = atom.place;
        const bool stays = i < change_.first || i >= change_.old_end;
        if (stays && atom.role != Atom::Role::total)
            latest_[writer] = std::max(latest_[writer], atom.dot.stamp);
        if (!stays) gone_.push_back(atom);
        if (i + 1 == change_.first) left_ = atom;
        if (i == change_.old_end) right_ = atom;
        if (i == change_.old_end && is_list()) tail = offset();
    }
    if (change_.first == before_.size()) head_ = old_.dots;
    tail_ = old_.dots.substr(tail);
    return from.ok() && from.left() == 0 && before_.size() == old_.elements;
}

/// Keeps the atoms beside the record. Returns false if the change affects one of them.
bool Edit::read_others() {
    if (old_.beside != 0 && !read_beside(old_, beside_)) return false;
    if (old_.type == ValueType::stream) renew_sight();
    return std::ranges::all_of(beside_, [&](const Atom& other) {
        if (other.dot == dot_) return true;  // the new sight
        const auto writer =
            std::ranges::find_if(old_.writers, [&](const Dot& w) { return same_entry(w, other.dot); });
        Stamp& latest = latest_[static_cast<size_t>(writer - old_.writers.begin())];
        latest = std::max(latest, other.dot.stamp);
        return std::ranges::none_of(
            gone_, [&](const Atom& atom) { return atom.element.name == other.element.name; });
    });
}

/// The sight is replaced together with the groups, which are a stream's last element.
void Edit::renew_sight() {
    const Element& groups = now_.all().back();
    if (groups == before_.all().back()) return;
    std::erase_if(beside_, [&](const Atom& atom) {
        if (!is_sight(old_.type, atom)) return false;
        sum_of_sights_ ^= sum_of(atom);
        return true;
    });
    if (const auto sight = sight_of({groups, dot_}, old_.writers, texts_))
        sum_of_sights_ ^= sum_of(beside_.emplace_back(*sight));
}

bool Edit::choose_atoms() {
    if (is_list()) return place_atoms();
    for (size_t i = change_.first; i < change_.end; ++i) {
        Atom atom{now_[i], dot_};
        const auto known =
            std::ranges::find(gone_, now_[i].name, [](const Atom& old) { return old.element.name; });
        if (known != gone_.end() && known->element == now_[i]) {
            atom = *known;
        } else if (const Intent intent = stamp_.intent.of(now_[i].name); is_increment(intent)) {
            if (known != gone_.end() && (!same_entry(known->dot, dot_) ||
                                         has_expired_before_increment(old_.type, known->element, now_[i])))
                return false;
            atom.role = known != gone_.end() ? known->role : Atom::Role::added;
            atom.origin = known != gone_.end() ? origin_after(*known, intent) : 0;
        }
        come_.push_back(atom);
    }
    return true;
}

/// Assigns places between the neighbours. Returns false if there is no room, so that all elements need new
/// places.
bool Edit::place_atoms() {
    const bool has_left = change_.first != 0, has_right = change_.old_end != before_.size();
    std::vector<Atom> old;
    std::vector<Element> now;
    if (has_left) old.push_back(left_);
    old.insert(old.end(), gone_.begin(), gone_.end());
    if (has_right) old.push_back(right_);
    if (has_left) now.push_back(left_.element);
    for (size_t i = change_.first; i < change_.end; ++i) now.push_back(now_[i]);
    if (has_right) now.push_back(right_.element);
    const std::vector<Atom> placed =
        place_elements(old, now, dot_, {}, stamp_.may_name_places ? &texts_ : nullptr);
    come_.assign(placed.begin(), placed.end());
    const auto is_as_it_was = [](const Atom& a, const Atom& b) {
        return a.dot == b.dot && a.place == b.place;
    };
    if (has_right) {
        if (!is_as_it_was(come_.back(), right_)) return false;
        come_.pop_back();
    }
    if (has_left) {
        if (!is_as_it_was(come_.front(), left_)) return false;
        come_.erase(come_.begin());
    }
    return true;
}

size_t Edit::writer_of(const Dot& dot) const {
    return static_cast<size_t>(
        std::ranges::find_if(writers_, [&](const Dot& w) { return same_entry(w, dot); }) - writers_.begin());
}

/// Updates the table of writers. Returns false if a writer's index would change.
bool Edit::find_writers() {
    writers_.assign(old_.writers.begin(), old_.writers.end());
    for (const Atom& atom : come_) {
        const size_t writer = writer_of(atom.dot);
        if (writer == writers_.size()) {
            if (!entry_before(writers_.back(), atom.dot)) return false;
            writers_.push_back(atom.dot);
            latest_.push_back(0);
        }
        latest_[writer] = std::max(latest_[writer], atom.dot.stamp);
    }
    for (size_t i = 0; i < writers_.size(); ++i) writers_[i].stamp = latest_[i];
    return std::ranges::find(latest_, Stamp{0}) == latest_.end();
}

void Edit::write(std::string& out) const {
    uint64_t sum = old_.sum ^ sum_of_sights_;
    for (const Atom& atom : gone_) sum ^= sum_of(atom);
    std::string dots;
    int64_t place = change_.first != 0 ? left_.place : 0;
    const auto add = [&](const Atom& atom) {
        append_write(dots, writer_of(atom.dot), atom);
        if (is_list()) append_name_and_place(dots, atom, place);
        place = atom.place;
    };
    for (const Atom& atom : come_) {
        sum ^= sum_of(atom);
        add(atom);
    }
    if (is_list() && change_.old_end != before_.size()) add(right_);
    const std::array<std::string_view, 3> all = {head_, dots, tail_};
    std::string others;
    for (const Atom& atom : beside_) append_beside(others, writer_of(atom.dot), atom);
    append_frame(out, {old_.type, sum, writers_, now_.size(), beside_.size(), others, record_}, all);
}

}  // namespace

bool edit_collection(std::string& out, const CollectionHead& old, std::string_view record, const Dot& dot,
                     const WriteStamp& stamp) {
    return Edit(old, record, dot, stamp).run(out);
}

}  // namespace torc
