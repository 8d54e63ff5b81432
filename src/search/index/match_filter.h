// Limits a search of vectors to a query's matches in some shards. It tests the shard of each document when it
// is asked for, since a search of the graph meets few of them.
//
// Thread rule: one thread, with the index's lock. The arguments must outlive it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "cluster/wire/shard_set.h"
#include "search/index/document_set.h"
#include "search/index/document_table.h"
#include "search/vector/vector_query.h"

namespace torc {

class MatchFilter final : public VectorFilter {
  public:
    MatchFilter(const DocumentTable& table, const DocumentSet& documents, const ShardSet& shards)
        : table_(table),
          documents_(documents),
          shards_(shards),
          has_all_documents_(documents.size() == table.all().size()),
          has_all_shards_(table.are_all_in(shards)) {}

    bool passes_all() const { return has_all_documents_ && has_all_shards_; }
    bool contains(uint32_t document) const override {
        return is_in_scope(document) && (has_all_documents_ || documents_.contains(document));
    }
    uint64_t size() const override {
        if (has_all_shards_) return documents_.size();
        return documents_.size() * table_.count_in(shards_) / table_.all().size() + 1;
    }
    size_t list_from(uint32_t first, std::span<uint32_t> into) const override {
        for (size_t listed = 0; (listed = documents_.list_from(first, into)) > 0;) {
            first = into[listed - 1] + 1;
            const auto dropped = std::ranges::remove_if(
                into.first(listed), [this](uint32_t document) { return !is_in_scope(document); });
            if (dropped.size() < listed) return listed - dropped.size();
        }
        return 0;
    }

  private:
    bool is_in_scope(uint32_t document) const {
        return has_all_shards_ || shards_[table_.shard_of(document)];
    }

    const DocumentTable& table_;
    const DocumentSet& documents_;
    const ShardSet& shards_;
    const bool has_all_documents_, has_all_shards_;
};

}  // namespace torc
