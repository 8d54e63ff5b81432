// An index over documents in memory, and the commands that read it.
#pragma once

#include <gmock/gmock.h>

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "base/text/ascii.h"
#include "resp/reply_tree.h"
#include "search/aggregate/cursor_table.h"
#include "search/index/search_index.h"
#include "search/replies/index_query.h"

namespace torc {

class MemoryDocuments : public DocumentSource {
  public:
    Result<std::optional<Document>> read(const DocumentName& name,
                                         const std::vector<std::string>* fields) override {
        ++reads;
        if (before_read) {
            if (const Result<void> done = before_read(name.key()); !done) return fail(done.error());
        }
        const auto found = stored.find(name.stored);
        if (found == stored.end()) return std::nullopt;
        Document copy = found->second;
        if (fields != nullptr) {
            std::erase_if(copy.fields, [&](const Document::Field& field) {
                return std::ranges::find(*fields, field.name) == fields->end();
            });
        }
        return copy;
    }

    std::map<std::string, Document, std::less<>> stored;
    uint64_t reads = 0;
    /// May change documents, also in the index. Its error is that of the read.
    std::function<Result<void>(std::string_view key)> before_read;
};

/// A reply on one line, as `[1 doc [name Ann]]`. A map shows as an array, and a null as `nil`.
inline std::string reply_line(const ReplyTree& reply) {
    if (reply.is_null) return "nil";
    if (reply.kind == '-') return "-" + reply.text;
    if (reply.kind != '*') return reply.text;
    std::string line = "[";
    for (const ReplyTree& item : reply.items)
        line += (&item == reply.items.data() ? "" : " ") + reply_line(item);
    return line + "]";
}

inline std::string float_blob(const std::vector<float>& numbers) {
    return {reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(float)};
}

class SearchFixture {
  public:
    using Words = std::vector<std::string>;
    using Views = std::vector<std::string_view>;

    /// Splits at blanks.
    static Words words_of(std::string_view text) {
        Words words;
        for (size_t at = 0; at < text.size();) {
            const size_t end = std::min(text.find(' ', at), text.size());
            if (end > at) words.emplace_back(text.substr(at, end - at));
            at = end + 1;
        }
        return words;
    }
    static DocumentName name_of(std::string_view key) {
        return {.stored = key, .shard = static_cast<ShardId>(hash64(key, 0) % kShards)};
    }

    /// Takes the words of FT.CREATE from the index's name on, and forgets all documents.
    void create(const Words& words) {
        Result<IndexDefinition> parsed = parse_definition(Views(words.begin(), words.end()));
        if (!parsed) ADD_FAILURE() << parsed.error().message;
        TORC_CHECK(parsed.has_value());
        index = std::make_unique<SearchIndex>(std::make_shared<const IndexDefinition>(std::move(*parsed)));
        documents.stored.clear();
    }
    void create(std::string_view words) { create(words_of(words)); }

    void put(const std::string& key, Document document) {
        const SearchIndex::Change change{name_of(key), &(documents.stored[key] = std::move(document))};
        index->apply({&change, 1});
    }
    void put_hash(const std::string& key, std::vector<Document::Field> fields) {
        put(key, {.fields = std::move(fields), .json = {}});
    }
    /// `json` must be canonical text.
    void put_json(const std::string& key, std::string json) {
        put(key, {.fields = {}, .json = std::move(json)});
    }
    void erase(const std::string& key) {
        documents.stored.erase(key);
        const SearchIndex::Change change{name_of(key), nullptr};
        index->apply({&change, 1});
    }

    /// Runs FT.SEARCH, FT.AGGREGATE, FT.INFO or FT.TAGVALS, and returns the reply's bytes. `words` are those
    /// behind the index's name.
    std::string run_raw(std::string_view command, const Words& words) {
        Buffer out;
        ReplyWriter reply(out, protocol);
        if (const Result<void> done = run_into(command, Views(words.begin(), words.end()), reply); !done) {
            reply.rewind(0);
            reply.error(done.error().message);
        }
        return {out.data(), out.size()};
    }
    ReplyTree run(std::string_view command, const Words& words) {
        return reply_tree(run_raw(command, words));
    }
    /// Return reply_line(). `options` are split at blanks, and `more` follow them as they are.
    std::string search(std::string_view query, std::string_view options = {}, const Words& more = {}) {
        return reply_line(run("FT.SEARCH", joined(query, options, more)));
    }
    std::string aggregate(std::string_view query, std::string_view options = {}, const Words& more = {}) {
        return reply_line(run("FT.AGGREGATE", joined(query, options, more)));
    }

    Result<Words> make_parts(const IndexQuery& query) {
        Words parts;
        for (unsigned i = 0; i < part_count; ++i) {
            ShardSet shards;
            for (unsigned shard = i; shard < kShards; shard += part_count) shards.set(shard);
            const PartScope scope{shards, documents, watch, max_bytes, part_count == 1, indexed_share};
            Result<std::string> part = query.make_part(*index, scope);
            if (!part) return fail(part.error());
            parts.push_back(std::move(*part));
        }
        return parts;
    }

    MemoryDocuments documents;
    std::unique_ptr<SearchIndex> index;
    CursorTable cursors{1, 1};
    // How commands run.
    unsigned part_count = 1;  // shard s belongs to part s % part_count
    int protocol = 2;
    QueryWatch watch = [] { return Result<void>(); };
    uint64_t max_bytes = UINT64_MAX;
    double indexed_share = 1;
    int64_t now_ms = 0;
    /// May damage the parts before they are merged.
    std::function<void(std::vector<std::string>&)> before_merge;

  private:
    static Words joined(std::string_view query, std::string_view options, const Words& more) {
        Words words = words_of(options);
        words.emplace(words.begin(), query);
        words.insert(words.end(), more.begin(), more.end());
        return words;
    }

    Result<void> run_into(std::string_view command, const Views& words, ReplyWriter& reply) {
        const auto& definition = index->definition();
        const auto query = word_is(command, "FT.SEARCH")      ? parse_search_query(definition, words)
                           : word_is(command, "FT.AGGREGATE") ? parse_aggregate_query(definition, words)
                           : word_is(command, "FT.INFO")      ? parse_info_query(definition, words)
                                                              : parse_tag_values_query(definition, words);
        if (!query) return fail(query.error());
        Result<Words> parts = make_parts(**query);
        if (!parts) return fail(parts.error());
        if (before_merge) before_merge(*parts);
        return (*query)->merge(Views(parts->begin(), parts->end()), {cursors, now_ms, watch, max_bytes},
                               reply);
    }
};

}  // namespace torc
