#include "repl/cell/cell.h"

#include <algorithm>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "repl/cell/paged_string.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collected_cell.h"
#include "repl/collection/collection.h"
#include "repl/collection/single_edit.h"
#include "repl/versions/cell_codec.h"
#include "types/hash/hash_value.h"
#include "types/table/type_table.h"

namespace torc {

[[gnu::flatten]] std::optional<CellView> CellView::parse(std::string_view bytes) {
    std::optional<CellView> view(std::in_place);
    if (!view->read(bytes, false)) view.reset();
    return view;
}

[[gnu::flatten]] CellView CellView::of_valid(std::string_view bytes) {
    CellView view;
    TORC_CHECK(view.read(bytes, true));
    return view;
}

CellView CellView::of_parts(std::string_view bytes, const CollectedCell& parts) {
    CellView view;
    view.bytes_ = bytes;
    view.take_parts(parts);
    return view;
}

bool CellView::read(std::string_view bytes, bool is_valid) {
    bytes_ = bytes;
    if (const auto plain = read_plain(bytes)) {
        winner_ = plain->value;
        head_size_ = plain->head_size();
        siblings_ = 1;
        expire_at_ms_ = key_expire_at_ms_ = plain->expire_at_ms;
        newest_ = plain->expiry_stamp;
        plain_ = exists_ = true;
        return true;
    }
    if (const auto deletion = read_plain_tombstone(bytes)) {
        head_size_ = bytes.size();
        newest_ = deletion->stamp;
        return true;
    }
    return read_one_collection(is_valid) || read_general();
}

[[gnu::noinline]] bool CellView::read_general() {
    const auto cell = decode_cell(bytes_);
    if (!cell) return false;
    const Sibling* winner = winning_value(*cell);
    const bool unseen = has_unseen(*cell, winner);
    if (winner != nullptr) winner_ = winner->bytes;
    head_size_ = cell->head_size;
    siblings_ =
        static_cast<size_t>(std::ranges::count_if(cell->siblings, [](const Sibling& s) { return !s.nil; }));
    expire_at_ms_ = key_expire_at_ms_ = effective_expiry(*cell);
    has_late_additions_ = torc::has_late_additions(*cell);
    newest_ = cell->floor;
    for (const Dot& entry : cell->context) newest_ = std::max(newest_, entry.stamp);
    plain_ = winner != nullptr && !unseen && !are_racing_hyperloglogs(*cell);
    exists_ = winner != nullptr || unseen;
    if (winner != nullptr && winner->type != ValueType::string)
        show(winner->type,
             type_row(winner->type).unites ? concatenated_values(*cell, winner->type) : winner->bytes);
    return cell->collections.empty() || read_collections(*cell);
}

[[gnu::noinline]] bool CellView::read_one_collection(bool is_valid) {
    const auto cell = is_valid ? read_valid_collected(bytes_) : read_collected(bytes_);
    if (cell) take_parts(*cell);
    return cell.has_value();
}

[[gnu::flatten]] void CellView::take_parts(const CollectedCell& cell) {
    head_size_ = cell.head_size;
    siblings_ = 1;
    elements_ = cell.elements;
    expire_at_ms_ = key_expire_at_ms_ = cell.expire_at_ms;
    for (size_t i = 0; i < cell.context.count; ++i) newest_ = std::max(newest_, cell.context[i].stamp);
    add_collection(cell.type, cell.sum);
    show(cell.type, cell.record);
}

void CellView::add_collection(ValueType type, uint64_t sum) {
    collections_ = hash64({reinterpret_cast<const char*>(&sum), sizeof sum}, collections_ + static_cast<uint64_t>(type));
}

void CellView::show(ValueType type, std::string_view record) {
    type_ = type;
    winner_ = record;
    plain_ = exists_ = true;
    const auto end = type_ == ValueType::hash ? hash_end(winner_) : std::nullopt;
    if (end && (expire_at_ms_ == kNoExpiry || end->last_field_ms < expire_at_ms_)) expire_at_ms_ = end->last_field_ms;
}

bool CellView::read_collections(const Cell& cell) {
    if (const auto string = read_string_head(cell)) {
        winner_ = string->record;
        collections_ = digest() ^ string->digest;
        return true;
    }
    Few<CollectionHead, 1> heads;
    for (const std::string_view collection : cell.collections) {
        auto head = read_collection(collection);
        if (!head) return false;
        for (const Dot& writer : head->writers)
            if (!covers(cell, writer)) return false;
        add_collection(head->type, head->sum);
        heads.push_back(*std::move(head));
    }
    siblings_ += cell.collections.size();
    const CollectionHead* const shown = shown_collection(cell, {heads.data(), heads.size()});
    if (shown != nullptr) show(shown->type, shown->record);
    return true;
}

bool CellView::is_sound(std::string_view local) const {
    if (is_paged_cell(bytes_)) return false;
    if (collections_ == 0) return true;
    if (const auto cell = read_valid_collected(bytes_)) {
        const auto before = read_valid_collected(is_paged_cell(local) ? std::string_view() : local);
        return (before && follows_by_single_edit(*before, *cell)) || is_sound_collection(cell->collection);
    }
    return std::ranges::all_of(decode_valid_cell(bytes_).collections, is_sound_collection);
}

std::string_view CellView::value(std::string& scratch) const {
    if (plain_) return winner_;
    const Cell cell = decode_valid_cell(bytes_);
    if (are_racing_hyperloglogs(cell)) return scratch = united_hyperloglogs(cell);
    scratch.clear();
    append_shown(scratch, cell, winning_value(cell));
    return scratch;
}

std::vector<std::string> CellView::values() const {
    const Cell cell = decode_valid_cell(bytes_);
    std::vector<std::string> values;
    if (exists_ && winning_value(cell) == nullptr) append_shown(values.emplace_back(), cell, nullptr);
    for (const Sibling* value : ranked_values(cell)) append_shown(values.emplace_back(), cell, value);
    return values;
}

std::vector<ValueType> CellView::value_types() const {
    const Cell cell = decode_valid_cell(bytes_);
    std::vector<ValueType> types;
    if (exists_ && winning_value(cell) == nullptr) types.push_back(ValueType::string);
    for (const Sibling* value : ranked_values(cell)) types.push_back(value->type);
    return types;
}

Context CellView::context() const {
    return context_of(decode_valid_cell(bytes_));
}

uint64_t CellView::digest() const {
    if (digest_ != 0) return digest_;
    const uint64_t form = static_cast<uint8_t>(bytes_[0]) & ~(is_paged_cell(bytes_) ? kCellOwn | kCellPaged : kCellOwn);
    return hash64(bytes_.substr(1, head_size_ - 1), form) ^ collections_;
}

}  // namespace torc
