#include "rdb/value_pieces.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "rdb/stream_payload.h"
#include "resp/command_text.h"
#include "types/bloom/bloom_filter.h"
#include "types/bloom/bloom_union.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/json/json_document.h"
#include "types/large_string.h"
#include "types/list/list_value.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {
namespace value_pieces_cc {

// ---- JSON documents
//
// A large array or object is created empty and then filled. A string stays whole, and so does an object with
// a name that servers may read differently in a path.

class JsonSplitter {
  public:
    JsonSplitter(JsonDocument& document, const PieceSink& sink) : document_(document), sink_(sink) {}

    Result<void> run() {
        set("$", document_.root(), 0);
        return outcome_;
    }

  private:
    /// Estimates the length of the item's text, but stops counting beyond a piece.
    size_t weigh(JsonItem item, size_t depth) {
        check_stored_json_depth(depth);
        if (!is_json_reference(item)) return item.size();
        if (!is_json_container(json_kind(item))) return document_.size_of(item);
        size_t bytes = 0;
        for (JsonChildren child(document_, item); bytes <= kValuePieceBytes && child.next();)
            bytes += child.name().size() + weigh(child.item(), depth + 1);
        return bytes;
    }

    bool should_split(JsonItem item, size_t depth) {
        if (!is_json_container(json_kind(item)) || weigh(item, depth) <= kValuePieceBytes) return false;
        if (json_kind(item) == JsonKind::array) return true;
        for (JsonChildren member(document_, item); member.next();)
            if (json_contents(member.name()).empty() || member.name().contains('\\')) return false;
        return true;
    }

    std::string text_of(JsonItem item) {
        std::string text;
        document_.append_text(text, item);
        return text;
    }

    void set(const std::string& path, JsonItem item, size_t depth) {
        if (!should_split(item, depth)) return send({"JSON.SET", path, text_of(item)});
        const bool is_array = json_kind(item) == JsonKind::array;
        send({"JSON.SET", path, is_array ? "[]" : "{}"});
        if (is_array) return fill_array(path, item, depth);
        for (JsonChildren member(document_, item); outcome_ && member.next();)
            set(fmt::format("{}[{}]", path, member.name()), member.item(), depth + 1);
    }

    void fill_array(const std::string& path, JsonItem array, size_t depth) {
        std::vector<std::string> words = {"JSON.ARRAPPEND", path};
        size_t bytes = 0;
        for (JsonChildren element(document_, array); outcome_ && element.next();) {
            const bool is_split = should_split(element.item(), depth + 1);
            bytes +=
                words.emplace_back(is_split ? "null" : text_of(element.item())).size() + sizeof(std::string);
            if (!is_split && bytes < kValuePieceBytes) continue;
            send(words);
            words.resize(2);
            bytes = 0;
            if (is_split) set(fmt::format("{}[{}]", path, element.index()), element.item(), depth + 1);
        }
        if (bytes != 0) send(words);
    }

    void send(const std::vector<std::string>& words) {
        std::string command;
        append_command(command, words);
        if (outcome_) outcome_ = sink_(command);
    }

    JsonDocument& document_;
    const PieceSink& sink_;
    Result<void> outcome_;
};

/// Fails with the sink's first error, or if the document is damaged.
Result<void> send_json_pieces(const PieceSource& value, const PieceSink& sink) {
    try {
        JsonDocument document(value.record, value.pages);
        // Each level of nesting weighs its contents again.
        document.budget().allow_for(document.stored_bytes() * kMaxJsonDepth);
        return JsonSplitter(document, sink).run();
    } catch (const JsonError& error) {
        return fail(ErrorKind::corrupt, error.reply);
    }
}

// ---- the other types

constexpr uint64_t kScanCount = 8;  // small, because elements may be large

/// One command with many elements.
class ElementCommand {
  public:
    explicit ElementCommand(std::string_view name) { words_.emplace_back(name); }

    void add(std::string_view word) { bytes_ += words_.emplace_back(word).size() + sizeof(std::string); }
    bool is_full() const { return bytes_ >= kValuePieceBytes; }
    ValuePiece piece(uint64_t next_cursor) const {
        ValuePiece made{{}, next_cursor};
        if (words_.size() > 1) append_command(made.bytes, words_);
        return made;
    }

  private:
    std::vector<std::string> words_;
    size_t bytes_ = 0;
};

ValuePiece list_piece(const ListValue& list, uint64_t index) {
    if (index >= list.size()) return {};
    ElementCommand push("RPUSH");
    for (ListCursor at = list.from(index); !at.at_end() && !push.is_full(); at.next(), ++index)
        push.add(at.element());
    return push.piece(index < list.size() ? index : 0);
}

ValuePiece zset_piece(const ZsetValue& zset, uint64_t rank) {
    ElementCommand add("ZADD");
    zset.walk_while(rank, zset.size(), false, [&](std::string_view member, double score) {
        add.add(fmt::to_string(score));
        add.add(member);
        ++rank;
        return !add.is_full();
    });
    return add.piece(rank < zset.size() ? rank : 0);
}

ValuePiece set_piece(SetValue set, uint64_t cursor) {
    ElementCommand add("SADD");
    do {
        cursor = set.scan(cursor, kScanCount, [&](std::string_view member) { add.add(member); });
    } while (cursor != 0 && !add.is_full());
    return add.piece(cursor);
}

ValuePiece hash_piece(const HashValue& hash, uint64_t cursor) {
    ElementCommand set("HSET");
    std::string expiries;
    do {
        cursor = hash.scan(cursor, kScanCount, [&](const HashField& field) {
            set.add(field.name);
            set.add(field.value);
            if (field.expire_at_ms == kNoExpiry) return;
            append_command(expiries,
                           {"HPEXPIREAT", std::to_string(field.expire_at_ms), "FIELDS", "1", field.name});
        });
    } while (cursor != 0 && !set.is_full());
    ValuePiece piece = set.piece(cursor);
    piece.bytes += expiries;
    return piece;
}

/// No command but RESTORE sets the times of consumers or the record of idempotent producers.
std::string payload_without_entries(const StreamValue& stream) {
    const std::string groups = stream.groups().whole();
    StreamValue empty;
    empty.groups().replace(groups);
    empty.set_entries_added(stream.entries_added());  // Redis compares the groups' counters with it
    return dump_stream_with_extras(empty, false);
}

/// The cursor is one more than the index of the next entry.
ValuePiece stream_piece(const StreamValue& stream, uint64_t cursor) {
    std::string commands;
    if (cursor == 0) {
        append_command(commands, {"RESTORE", "0", payload_without_entries(stream)});
        return {std::move(commands), 1};
    }
    if (cursor > stream.size()) {
        append_command(commands, {"XSETID", stream.last_id().text(), "ENTRIESADDED",
                                  std::to_string(stream.entries_added()), "MAXDELETEDID",
                                  stream.highest_deleted_id().text()});
        return {std::move(commands), 0};
    }
    std::vector<std::string_view> words;
    for (StreamCursor entry = stream.at(cursor - 1); !entry.at_end() && commands.size() < kValuePieceBytes;
         entry.next(), ++cursor) {
        const std::string id = entry.id().text();
        entry.read_words(words);
        words.insert(words.begin(), {"XADD", id});
        append_command(commands, words);
    }
    return {std::move(commands), cursor};
}

/// The cursor is the iterator of BF.SCANDUMP.
ValuePiece bloom_piece(const PieceSource& value, uint64_t cursor) {
    auto filter = BloomFilter::open(BloomBytes(value.record, value.pages));
    if (filter && filter->parts() > 1) filter = unite_bloom_parts(*filter);
    if (!filter) return {};
    const auto chunk = [](uint64_t iterator, std::string_view bytes) {
        ValuePiece piece{{}, iterator};
        append_command(piece.bytes, {"BF.LOADCHUNK", std::to_string(iterator), bytes});
        return piece;
    };
    if (cursor == 0) return chunk(1, encode_bloom_header(filter->shape()));
    const uint64_t offset = cursor - 1;
    uint64_t layer_end = 0;
    for (const BloomLayer& layer : filter->shape().layers) {
        layer_end += layer.bytes;
        if (offset >= layer_end) continue;
        const uint64_t end = std::min(layer_end, offset + kValuePieceBytes);
        return chunk(end + 1, filter->bits(offset, end));
    }
    return {};
}

ValuePiece stored_bytes(const PieceSource& value, uint64_t offset) {
    const bool is_paged = value.pages != nullptr;
    const uint64_t size = is_paged ? LargeString(*value.pages, value.record).size() : value.record.size();
    if (offset >= size) return {};
    const uint64_t end = std::min(size, offset + kValuePieceBytes);
    return {is_paged ? LargeString(*value.pages, value.record).copy(offset, end)
                     : std::string(value.record.substr(offset, end - offset)),
            end < size ? end : 0};
}

}  // namespace value_pieces_cc
}  // namespace

ValuePiece value_piece(const PieceSource& value, uint64_t cursor) {
    using namespace value_pieces_cc;
    const auto& [type, record, pages, now_ms] = value;
    if (type == ValueType::list) return list_piece(ListValue(record, pages), cursor);
    if (type == ValueType::zset) return zset_piece(ZsetValue(record, pages), cursor);
    if (type == ValueType::set) return set_piece(SetValue(record, pages), cursor);
    if (type == ValueType::hash) return hash_piece(HashValue(record, now_ms, pages), cursor);
    if (type == ValueType::stream) return stream_piece(StreamValue(record, pages), cursor);
    if (type == ValueType::bloom) return bloom_piece(value, cursor);
    ValuePiece part = stored_bytes(value, cursor);
    if (type == ValueType::json) return part;
    ValuePiece piece{{}, part.next_cursor};
    append_command(piece.bytes, {"APPEND", part.bytes});
    return piece;
}

Result<void> send_value_pieces(const PieceSource& value, const PieceSink& sink) {
    if (value.type == ValueType::json) return value_pieces_cc::send_json_pieces(value, sink);
    ValuePiece piece;
    do {
        piece = value_piece(value, piece.next_cursor);
        if (auto sent = sink(piece.bytes); !sent) return sent;
    } while (piece.next_cursor != 0);
    return {};
}

}  // namespace torc
