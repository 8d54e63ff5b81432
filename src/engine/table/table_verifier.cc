#include "engine/table/table_verifier.h"

#include <fmt/format.h>

namespace torc {

TableVerifier::TableVerifier(std::shared_ptr<const Table> table)
    : table_(std::move(table)), cursor_(table_) {}

Result<bool> TableVerifier::step(uint64_t bytes) {
    if (checked_bytes_ == table_->file_bytes()) return false;
    const auto has_more = check_blocks(checked_bytes_ + std::min(bytes, table_->file_bytes()));
    if (!has_more) return has_more;
    const std::vector<TablePart>& parts = table_->footer().parts;
    for (; next_part_ < parts.size() && (!*has_more || parts[next_part_].end_offset <= checked_bytes_);
         ++next_part_) {
        if (auto checked = check_sections(next_part_); !checked) return fail(checked.error());
    }
    if (*has_more) return true;
    if (auto checked = check_footers(); !checked) return fail(checked.error());
    checked_bytes_ = table_->file_bytes();
    return false;
}

Result<bool> TableVerifier::check_blocks(uint64_t until) {
    for (;;) {
        const auto entry = cursor_.next();
        // The cursor lists the table's own marks first.
        const size_t known = table_->footer().damage.size() + findings_.damaged_blocks.size();
        for (size_t i = known; i < cursor_.damage().size(); ++i)
            findings_.damaged_blocks.push_back(cursor_.damage()[i]);
        if (!entry) return fail(entry.error());
        if (*entry == nullptr) return false;
        ++findings_.entries;
        if ((*entry)->value_damaged) ++findings_.damaged_values;
        checked_bytes_ = cursor_.block_offset();
        if (checked_bytes_ >= until) return true;
    }
}

Result<void> TableVerifier::check_sections(size_t part) {
    const TablePart& where = table_->footer().parts[part];
    const auto index = table_->read_index(part);
    if (!index) return fail(index.error());
    TableBuffer buffer;
    for (uint64_t offset = where.due_offset; offset < where.end_offset;) {
        const auto size = table_->read_frame(offset, where.end_offset, buffer);
        if (!size) return fail(size.error());
        if (*size == 0) {
            findings_.flaws.push_back(fmt::format("list of expiry times at offset {}", offset));
            break;
        }
        offset += *size;
    }
    if (*index == nullptr) findings_.flaws.push_back(fmt::format("index at offset {}", where.index_offset));
    return {};
}

Result<void> TableVerifier::check_footers() {
    const auto first = table_->has_sound_footer(0);
    const auto second = first ? table_->has_sound_footer(table_->file_bytes() - kTableLocatorBytes) : first;
    if (!second) return fail(second.error());
    if (!*first) findings_.flaws.emplace_back("first copy of the footer");
    if (!*second) findings_.flaws.emplace_back("second copy of the footer");
    return {};
}

}  // namespace torc
