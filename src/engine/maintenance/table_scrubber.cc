#include "engine/maintenance/table_scrubber.h"

#include <algorithm>

#include "base/io/log.h"
#include "engine/table/table_verifier.h"

namespace torc {

TableScrubber::TableScrubber(Tables tables) : tables_(std::move(tables)) {}

TableScrubber::~TableScrubber() = default;

void TableScrubber::leave_table() {
    verifier_ = nullptr;
    table_ = nullptr;
}

void TableScrubber::leave_replaced_table() {
    if (table_ != nullptr && tables_.of_shard(table_->footer().shard) != table_) leave_table();
}

bool TableScrubber::open_next() {
    while (table_ == nullptr && next_shard_ < kShards)
        table_ = tables_.of_shard(static_cast<ShardId>(next_shard_++));
    if (table_ == nullptr) {
        next_shard_ = 0;
        return false;
    }
    verifier_ = std::make_unique<TableVerifier>(table_);
    return true;
}

uint64_t TableScrubber::report() const {
    const TableFindings& findings = verifier_->findings();
    const std::string name = table_file_name(table_->id());
    for (const TableRange& range : findings.damaged_blocks)
        log_warning("{}: a block of {} is damaged; see `torc check`", name, describe_table_range(range));
    for (const std::string& flaw : findings.flaws)
        log_warning("{}: the {} is damaged; the table is rewritten, and no key is lost by that", name, flaw);
    if (!findings.is_clean()) tables_.rewrite_soon(table_->footer().shard);
    return findings.damaged_blocks.size() + findings.flaws.size() + table_->footer().damage.size();
}

Result<TableScrubber::Step> TableScrubber::step(uint64_t bytes) {
    if (table_ == nullptr && !open_next()) return Step{};
    const uint64_t begin = verifier_->checked_bytes();
    const auto has_more = verifier_->step(bytes);
    if (!has_more) {
        leave_table();
        return fail(has_more.error());
    }
    Step done{.bytes = std::max<uint64_t>(verifier_->checked_bytes() - begin, 1)};
    if (*has_more) return done;
    done.unreadable_ranges = report();
    leave_table();
    return done;
}

}  // namespace torc
