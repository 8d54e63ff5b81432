#include "search/vector/candidate_search.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <queue>
#include <set>

namespace torc {
namespace {
namespace candidate_search_cc {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
/// A search of the graph costs as much as scanning about so many vectors for each unit of its ef.
constexpr double kScannedPerEf = 8;
constexpr size_t kBatch = 256;

/// Keeps the documents that the bounds can't exclude.
class Shortlist {
  public:
    explicit Shortlist(const VectorQuery& query)
        : count_(query.radius ? 0 : query.count), limit_(query.radius.value_or(kInfinity)) {}

    /// A document that is certainly farther is of no use.
    double limit() const { return limit_; }
    bool has_count() const { return uppers_.size() == count_; }

    void offer(uint32_t document, const DistanceBounds& bounds) {
        ++offered_;
        if (!(bounds.lower <= limit_)) return;
        list_.push_back({document, bounds.lower, bounds.upper});
        if (count_ == 0) return;
        uppers_.push(bounds.upper);
        if (uppers_.size() > count_) uppers_.pop();
        if (has_count()) limit_ = uppers_.top();
    }

    VectorCandidates finish(bool has_seen_all) {
        std::erase_if(list_, [&](const VectorCandidate& candidate) { return candidate.lower > limit_; });
        std::ranges::sort(list_, {}, &VectorCandidate::lower);
        const bool has_horizon = count_ > 0 && (!has_seen_all || list_.size() < offered_);
        return {std::move(list_), has_horizon ? std::optional(limit_) : std::nullopt};
    }

  private:
    uint64_t count_;
    double limit_;
    uint64_t offered_ = 0;
    std::priority_queue<double> uppers_;  // the smallest `count_` upper bounds
    std::vector<VectorCandidate> list_;
};

class Search final : GraphWalk::Guide {
  public:
    Search(const CandidateSource& source, const VectorQuery& query, const QueryCode& code)
        : source_(source),
          query_(query),
          code_(code),
          shortlist_(query),
          work_per_watch_(distances_per_ms(source.nodes.coder())) {}

    Result<VectorCandidates> run() {
        const bool has_walked =
            source_.walk != nullptr && CodeView::of(code_.code).head.is_measurable() && walk();
        if (!has_walked && status_) scan();
        if (!status_) return fail(status_.error());
        return shortlist_.finish(!has_walked);
    }

  private:
    /// Counts work in distances. Returns false after the watch has failed.
    bool spend(size_t work) {
        work_ += work;
        if (work_ >= watched_work_ + work_per_watch_ && status_ && query_.watch) {
            watched_work_ = work_;
            status_ = query_.watch();
        }
        return status_.has_value();
    }

    bool passes(uint32_t document) const {
        return query_.filter == nullptr || query_.filter->contains(document);
    }

    bool wants(uint32_t node) override {
        if (query_.filter == nullptr) return source_.nodes[node].state == VectorNodeState::linked;
        return source_.documents_of_node.any_of(node, [&](uint32_t document) { return passes(document); });
    }

    bool may_go_on(size_t distances) override { return spend(distances) && work_ <= max_walk_work_; }

    DistanceBounds bounds_of(uint32_t node, double limit) const {
        return source_.nodes.coder().bounds(code_, source_.nodes.code(node), limit);
    }

    void offer(uint32_t document) {
        DistanceBounds best{kInfinity, kInfinity};
        source_.nodes_of_document.any_of(document, [&](uint32_t node) {
            const DistanceBounds bounds = bounds_of(node, shortlist_.limit());
            best = {std::min(best.lower, bounds.lower), std::min(best.upper, bounds.upper)};
            return !spend(1);
        });
        shortlist_.offer(document, best);
    }

    /// Offers the documents in `batch_`, and empties it.
    void offer_batch() {
        constexpr size_t kStartAhead = 8, kCodeAhead = 3;
        const auto node_at = [&](size_t at) { return source_.nodes_of_document.first(batch_[at]); };
        for (size_t at = 0; at < batch_.size(); ++at) {
            if (at + kStartAhead < batch_.size()) source_.nodes.prefetch_start(node_at(at + kStartAhead));
            if (at + kCodeAhead < batch_.size()) source_.nodes.prefetch_code(node_at(at + kCodeAhead));
            offer(batch_[at]);
        }
        batch_.clear();
    }

    void scan() {
        const NumberMultimap& documents = source_.nodes_of_document;
        std::array<uint32_t, kBatch> listed;
        for (uint32_t first = 0; first < documents.key_limit() && spend(kBatch / 32);) {
            size_t count = 0;
            if (query_.filter != nullptr)
                count = query_.filter->list_from(first, listed);
            else
                for (; count < kBatch; ++count) listed[count] = first + static_cast<uint32_t>(count);
            if (count == 0) break;
            for (size_t at = 0; at < count; ++at)
                if (documents.has(listed[at])) batch_.push_back(listed[at]);
            offer_batch();
            first = std::min(listed[count - 1], documents.key_limit()) + 1;
        }
    }

    /// Adds the node's documents to the batch.
    void add_documents(uint32_t node) {
        source_.documents_of_node.any_of(node, [&](uint32_t document) {
            if (!passes(document)) return false;
            if (source_.nodes_of_document.has_several(document) && !added_.insert(document).second)
                return false;
            batch_.push_back(document);
            if (batch_.size() == kBatch) offer_batch();
            return !status_;
        });
    }

    /// Offers what the walk has found, and the nodes outside the graph. Returns false, with an empty
    /// shortlist, if the walk's nodes belong to too few documents.
    bool offer_nodes(std::span<const NearNode> found) {
        for (const NearNode& near : found) add_documents(near.node);
        offer_batch();
        if (!shortlist_.has_count()) {
            shortlist_ = Shortlist(query_);
            added_.clear();
            return false;
        }
        for (const auto state : {VectorNodeState::apart, VectorNodeState::waiting}) {
            const auto& list = source_.nodes.list(state);
            for (uint32_t at = 0; at < list.size() && status_; ++at) add_documents(list[at]);
        }
        offer_batch();
        return true;
    }

    /// A walk has got past the radius if the farther half of its nodes lie beyond it.
    bool is_past_radius(std::span<const NearNode> found) const {
        const double reach =
            *query_.radius + std::abs(*query_.radius) * query_.epsilon.value_or(source_.spec.epsilon);
        return bounds_of(found[found.size() / 2].node, reach).lower > reach;
    }

    /// Returns false, with an empty shortlist, if a scan is the better or the only way.
    bool walk() {
        const VectorNodes& nodes = source_.nodes;
        const auto vectors = static_cast<double>(source_.nodes_of_document.pairs());
        const double matches = query_.filter != nullptr
                                   ? std::min(vectors, static_cast<double>(query_.filter->size()))
                                   : vectors;
        const double linked = nodes.count(VectorNodeState::linked);
        const double unwanted = nodes.count(VectorNodeState::dead) + nodes.count(VectorNodeState::doomed);
        if (linked == 0 || matches == 0) return false;
        // The walk passes so many nodes for each that it wants, unless the filter shuns the query's region.
        const double detour = vectors / matches * (linked + unwanted) / linked;
        // Waiting nodes are scanned either way.
        const double saved = matches * linked / (linked + nodes.count(VectorNodeState::waiting));
        max_walk_work_ = static_cast<size_t>(saved);

        const CodeView target = CodeView::of(code_.code);
        // Rounding blurs the order, so the walk needs more than `count` nodes.
        double ef = query_.ef.value_or(default_ef(source_.spec));
        if (!query_.radius) ef = std::max(ef, 1.5 * static_cast<double>(query_.count));
        for (; ef * kScannedPerEf * detour < saved; ef *= 4) {
            const auto wanted = static_cast<size_t>(ef);
            const auto found =
                source_.walk->search(target, source_.walk->descend(target, 0), 0, wanted, *this);
            if (found.size() < wanted) return false;
            if ((!query_.radius || is_past_radius(found)) && offer_nodes(found)) return true;
        }
        return false;
    }

    const CandidateSource& source_;
    const VectorQuery& query_;
    const QueryCode& code_;
    Shortlist shortlist_;
    std::vector<uint32_t> batch_;
    std::set<uint32_t> added_;  // of the documents with several vectors
    Result<void> status_;
    const size_t work_per_watch_;
    size_t work_ = 0, watched_work_ = 0, max_walk_work_ = 0;
};

}  // namespace candidate_search_cc
}  // namespace

Result<VectorCandidates> find_candidates(const CandidateSource& source, const VectorQuery& query,
                                         const QueryCode& code) {
    if (!query.radius && query.count == 0) return VectorCandidates{};
    return candidate_search_cc::Search(source, query, code).run();
}

}  // namespace torc
