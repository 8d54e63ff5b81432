// A name with its value: one entry of a map that is being replied.
#pragma once

#include <concepts>
#include <cstdint>
#include <string_view>

#include "resp/reply.h"

namespace torc {

inline void reply_field(ReplyWriter& reply, std::string_view name, std::string_view value) {
    reply.bulk(name);
    reply.bulk(value);
}

inline void reply_field(ReplyWriter& reply, std::string_view name, std::integral auto value) {
    reply.bulk(name);
    reply.integer(static_cast<int64_t>(value));
}

/// Writes a map whose number of fields shows only at the end.
class FieldMap {
  public:
    explicit FieldMap(ReplyWriter& reply) : reply_(reply), mark_(reply.begin_deferred()) {}
    /// Writes the name. The caller writes the value.
    ReplyWriter& field(std::string_view name) {
        reply_.bulk(name);
        ++fields_;
        return reply_;
    }
    void field(std::string_view name, uint64_t value) { field(name).integer(static_cast<int64_t>(value)); }
    void field(std::string_view name, double value) { field(name).double_(value); }
    /// Leaves an empty text out.
    void text(std::string_view name, std::string_view value) {
        if (!value.empty()) field(name).bulk(value);
    }
    void difference(std::string_view name, uint64_t more, uint64_t less) {
        field(name).integer(static_cast<int64_t>(more) - static_cast<int64_t>(less));
    }
    void end() { reply_.end_deferred_map(mark_, fields_); }

  private:
    ReplyWriter& reply_;
    size_t mark_;
    size_t fields_ = 0;
};

}  // namespace torc
