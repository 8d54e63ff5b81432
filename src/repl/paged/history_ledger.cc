#include "repl/paged/history_ledger.h"

#include <algorithm>

#include "repl/collection/collection_parts.h"

namespace torc {
namespace {

uint64_t weight_of(const HistoryEntry& entry) {
    uint64_t weight = entry.bytes + kElementWeight;
    for (const Atom& atom : entry.beside)
        weight += atom.element.name.size() + atom.element.value.size() + kElementWeight;
    return weight;
}

}  // namespace

HistoryLedger::HistoryLedger(const CollectionHead& head, uint64_t weight, ByteReader& from)
    : type_(head.type), sum_(head.sum), weight_(weight) {
    for (const Dot& writer : head.writers) {
        const size_t number = from.varint();
        while (latest_.size() <= number) {
            latest_.emplace_back();
            atoms_.push_back(0);
        }
        latest_[number] = writer;
        atoms_[number] = from.varint();
    }
}

size_t HistoryLedger::number_of(const Dot& dot) const {
    const auto at = std::ranges::find_if(latest_, [&](const Dot& writer) { return same_entry(writer, dot); });
    return static_cast<size_t>(at - latest_.begin());
}

size_t HistoryLedger::enroll(const Dot& dot) {
    size_t number = number_of(dot);
    if (number == latest_.size()) number = number_of({});
    if (number == latest_.size()) {
        latest_.emplace_back();
        atoms_.push_back(0);
    }
    latest_[number] = std::max(latest_[number], dot);
    return number;
}

void HistoryLedger::enter(std::string& out, const HistoryEntry& entry) {
    const auto count = [this](const Atom& atom) {
        const size_t number = enroll(atom.dot);
        if (atom.role == Atom::Role::total) return number;
        ++atoms_[number];
        sum_ ^= sum_of(atom);
        return number;
    };
    char bytes[kMaxEncodedWriteBytes + kLongestVarint];
    const char* const end = write_varint(store_write(bytes, count(entry.shown), entry.shown), entry.bytes);
    out.clear();
    out.append(bytes, static_cast<size_t>(end - bytes));
    if (type_ == ValueType::list) append_name_and_place(out, entry.shown, 0);
    if (type_ == ValueType::stream) append_le(out, sum_of(entry.shown));
    for (const Atom& atom : entry.beside) append_beside(out, count(atom), atom);
    weight_ += weight_of(entry);
}

HistoryEntry HistoryLedger::read(std::string_view bytes, std::string_view name, uint64_t& sum_of_shown) {
    ByteReader from(bytes);
    HistoryEntry entry;
    entry.shown.element.name = name;
    uint64_t number = 0;
    read_write(from, latest_, number, entry.shown);
    entry.bytes = from.varint();
    if (type_ == ValueType::list) read_name_and_place(from, 0, entry.shown);
    if (type_ == ValueType::stream) sum_of_shown = from.fixed<uint64_t>();
    while (from.left() != 0) entry.beside.push_back(read_one_beside(from, latest_));
    is_sound_ &= from.ok();
    return entry;
}

HistoryEntry HistoryLedger::remove(std::string_view bytes, std::string_view name) {
    uint64_t sum_of_shown = 0;
    HistoryEntry entry = read(bytes, name, sum_of_shown);
    if (!is_sound_) return entry;
    if (entry.shown.role != Atom::Role::total) {
        sum_ ^= type_ == ValueType::stream ? sum_of_shown : sum_of(entry.shown);
        --atoms_[number_of(entry.shown.dot)];
    }
    for (const Atom& atom : entry.beside) {
        sum_ ^= sum_of(atom);
        --atoms_[number_of(atom.dot)];
    }
    weight_ -= weight_of(entry);
    return entry;
}

DotList HistoryLedger::writers() const {
    DotList writers;
    for (size_t number = 0; number < latest_.size(); ++number)
        if (atoms_[number] != 0) writers.push_back(latest_[number]);
    if (writers.size() > 1) std::ranges::sort(writers, entry_before);
    return writers;
}

void HistoryLedger::save(std::string& to, const DotList& writers) const {
    for (const Dot& writer : writers) {
        const size_t number = number_of(writer);
        append_varint(to, number);
        append_varint(to, atoms_[number]);
    }
}

}  // namespace torc
