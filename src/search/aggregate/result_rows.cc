#include "search/aggregate/result_rows.h"

#include <utility>

namespace torc::aggregate {

void ResultRows::add(std::span<const Property> row) {
    starts_.push_back(packed_.size());
    packed_.varint(row.size());
    for (const Property& property : row) {
        packed_.string(property.name);
        write_value(packed_, *property.value);
    }
}

void ResultRows::shrink_to_fit() {
    WireWriter fitting;
    fitting.raw(packed_.take());
    packed_ = std::move(fitting);
    starts_.shrink_to_fit();
}

std::string_view ResultRows::key_of(size_t row) const {
    WireReader in(std::string_view(packed_.bytes()).substr(starts_[row]));
    if (in.varint() != 1) return {};
    in.string(in.left());
    return in.u8() == std::to_underlying(RowValue::Kind::string) ? in.string(in.left()) : std::string_view();
}

void ResultRows::write_row(ReplyWriter& reply, size_t row) const {
    WireReader in(std::string_view(packed_.bytes()).substr(starts_[row]));
    const uint64_t properties = in.varint();
    reply.map(properties);
    for (uint64_t i = 0; i < properties; ++i) {
        reply.bulk(in.string(in.left()));
        reply_with_value(reply, read_value(in));
    }
}

void ResultRows::write(ReplyWriter& reply, size_t first, size_t count) const {
    if (!reply.resp3()) {
        reply.array(1 + count);
        reply.integer(static_cast<int64_t>(total_));
        for (size_t row = first; row < first + count; ++row) write_row(reply, row);
        return;
    }
    reply.map(5);
    reply.simple("attributes");
    reply.array(0);
    reply.simple("format");
    reply.simple("STRING");
    reply.simple("results");
    reply.array(count);
    for (size_t row = first; row < first + count; ++row) {
        reply.map(2);
        reply.simple("extra_attributes");
        write_row(reply, row);
        reply.simple("values");
        reply.array(0);
    }
    reply.simple("total_results");
    reply.integer(static_cast<int64_t>(total_));
    reply.simple("warning");
    reply.array(0);
}

}  // namespace torc::aggregate
