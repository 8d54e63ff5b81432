#include "search/index/search_index.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "search/index/index_contents.h"

namespace torc {
namespace {
namespace search_index_cc {

/// Documents that share one turn with the lock. Queries wait for that long.
constexpr size_t kBatchDocuments = 128;

struct Step {
    const SearchIndex::Change* change = nullptr;
    const Document* document = nullptr;  // null: remove it
    uint64_t fingerprint = 0;
    std::optional<DocumentNumber> number = {};
    std::optional<uint64_t> texts_hash = {};
    bool is_indexed = false;  // with this fingerprint
    bool has_moved = false;   // to another shard
    bool is_needless = false;
    AnalyzedDocument analyzed = {};
};

/// Leaves out each change that a later one of the same name replaces.
std::vector<Step> steps_of(std::span<const SearchIndex::Change> changes, const IndexContents& contents) {
    std::vector<std::pair<std::string_view, size_t>> names;
    names.reserve(changes.size());
    for (size_t i = 0; i < changes.size(); ++i) names.emplace_back(changes[i].name.stored, i);
    std::ranges::sort(names);
    std::vector<Step> steps(changes.size());
    for (size_t i = 0; i < names.size(); ++i) {
        if (i + 1 < names.size() && names[i + 1].first == names[i].first) continue;
        Step& step = steps[names[i].second];
        step.change = &changes[names[i].second];
        const Document* const document = step.change->document;
        if (document == nullptr || document->is_json() != contents.definition().is_on_json) continue;
        step.document = document;
        step.fingerprint = contents.fingerprint_of(*document);
    }
    std::erase_if(steps, [](const Step& step) { return step.change == nullptr; });
    return steps;
}

/// What it finds stays true without the lock, since no other call changes that name.
void look_up(const DocumentTable& documents, Step& step) {
    step.number = documents.find(step.change->name);
    step.is_needless = !step.number && step.document == nullptr;
    if (!step.number || step.document == nullptr) return;
    const DocumentRecord& record = documents[*step.number];
    step.has_moved = record.shard != step.change->name.shard;
    if (step.has_moved) return;
    step.texts_hash = record.texts_hash;
    step.is_indexed = record.fingerprint == step.fingerprint;
    step.is_needless = step.is_indexed && record.stale_at_ms == step.document->stale_at_ms;
}

void carry_out(const Step& step, IndexContents& contents) {
    std::optional<DocumentNumber> number = step.number;
    if (number && (step.document == nullptr || step.has_moved)) {
        contents.remove(*number);
        number.reset();
    }
    if (step.document == nullptr) return;
    if (!number || !step.is_indexed)
        number = contents.put(step.change->name, number, step.fingerprint, step.analyzed);
    contents.set_stale_at(*number, step.document->stale_at_ms);
}

}  // namespace search_index_cc
}  // namespace

SearchIndex::SearchIndex(std::shared_ptr<const IndexDefinition> definition)
    : definition_(std::move(definition)), contents_(std::make_unique<IndexContents>(*definition_, true)) {
    publish_figures();
}

SearchIndex::~SearchIndex() = default;

bool SearchIndex::apply(std::span<const Change> changes, uint64_t max_document_bytes) {
    using search_index_cc::kBatchDocuments;
    for (size_t at = 0; at < changes.size(); at += kBatchDocuments)
        if (!apply_batch(changes.subspan(at, std::min(kBatchDocuments, changes.size() - at)),
                         max_document_bytes))
            return false;
    return true;
}

bool SearchIndex::apply_batch(std::span<const Change> changes, uint64_t max_document_bytes) {
    using namespace search_index_cc;
    std::vector<Step> steps = steps_of(changes, *contents_);
    {
        const auto lock = contents_->read_lock();
        for (Step& step : steps) look_up(contents_->documents(), step);
    }
    std::erase_if(steps, [](const Step& step) { return step.is_needless; });
    if (steps.empty()) return true;

    DocumentAnalyzer analyzer(*definition_, contents_->vectors());
    for (Step& step : steps)
        if (step.document != nullptr && !step.is_indexed)
            step.analyzed = analyzer.analyze(*step.document, step.texts_hash);

    const auto lock = contents_->write_lock();
    for (const Step& step : steps)
        if (!contents_->terms().fits(step.analyzed.terms, max_document_bytes)) return false;
    for (const Step& step : steps) carry_out(step, *contents_);
    publish_figures();
    return true;
}

void SearchIndex::publish_figures() {
    const auto stale = contents_->documents().first_stale();
    next_stale_ms_ = stale ? stale->first : kNoExpiry;
    documents_.store(contents_->documents().all().size(), std::memory_order_relaxed);
    bytes_.store(contents_->bytes(), std::memory_order_relaxed);
}

void SearchIndex::take_stale(int64_t now_ms, const std::function<void(const DocumentName&)>& visit) {
    while (next_stale_ms() != kNoExpiry && next_stale_ms() <= now_ms) {
        std::vector<std::pair<std::string, DocumentName>> taken;
        {
            const auto lock = contents_->write_lock();
            while (taken.size() < search_index_cc::kBatchDocuments) {
                const auto stale = contents_->documents().first_stale();
                if (!stale || stale->first > now_ms) break;
                const DocumentName name = contents_->documents()[stale->second].name();
                taken.emplace_back(name.stored, name);
                contents_->set_stale_at(stale->second, kNoExpiry);
            }
            publish_figures();
        }
        for (const auto& [stored, name] : taken) visit({stored, name.header_bytes, name.shard});
    }
}

bool SearchIndex::link_vectors() {
    return std::ranges::any_of(contents_->vectors(),
                               [](const auto& field) { return field && field->link_step(); });
}

Result<void> SearchIndex::save_graphs(const std::function<Result<void>(std::string_view)>& write) const {
    for (const auto& field : contents_->vectors()) {
        if (!field) continue;
        if (Result<void> saved = field->save(write); !saved) return saved;
    }
    return {};
}

bool SearchIndex::load_graphs(const std::function<bool(std::span<char>)>& read, uint64_t max_bytes) {
    const auto vectors = contents_->vectors();
    const auto load = [&](const auto& field) {
        return !field || field->load(read, max_bytes - std::min(max_bytes, figures().bytes));
    };
    if (std::ranges::all_of(vectors, load)) return true;
    // No document has claimed a vector yet, so this drops all from the graphs that did load.
    end_loading();
    return false;
}

void SearchIndex::end_loading() {
    for (const auto& field : contents_->vectors())
        if (field) field->end_loading();
}

SearchIndex::Figures SearchIndex::figures() const {
    Figures figures{documents_.load(std::memory_order_relaxed), bytes_.load(std::memory_order_relaxed)};
    for (const auto& field : contents_->vectors()) {
        if (!field) continue;
        const VectorIndex::Figures own = field->figures();
        figures.bytes += own.bytes;
        figures.spare_bytes += own.spare_bytes;
        figures.unlinked_vectors += own.unlinked;
        figures.graph_changes += own.graph_changes;
    }
    return figures;
}

}  // namespace torc
