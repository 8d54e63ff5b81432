#include "rdb/value_pieces.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "rdb/module_payload.h"
#include "rdb/stream_payload.h"
#include "resp/command_text.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/large_string.h"
#include "types/list/list_value.h"
#include "types/table/type_table.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {
namespace value_pieces_cc {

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

bool has_stored_pieces(ValueType type) {
    const ModuleFormat* const format = module_format_of(type);
    return format != nullptr && format->piece == nullptr;
}

ValuePiece value_piece(const PieceSource& value, uint64_t cursor) {
    using namespace value_pieces_cc;
    const auto& [type, record, pages, now_ms] = value;
    if (type == ValueType::list) return list_piece(ListValue(record, pages), cursor);
    if (type == ValueType::zset) return zset_piece(ZsetValue(record, pages), cursor);
    if (type == ValueType::set) return set_piece(SetValue(record, pages), cursor);
    if (type == ValueType::hash) return hash_piece(HashValue(record, now_ms, pages), cursor);
    if (type == ValueType::stream) return stream_piece(StreamValue(record, pages), cursor);
    const ModuleFormat* const format = module_format_of(type);
    if (format != nullptr && format->piece != nullptr) return format->piece(value, cursor);
    ValuePiece part = stored_bytes(value, cursor);
    if (is_module_type(type)) return part;
    ValuePiece piece{{}, part.next_cursor};
    append_command(piece.bytes, {"APPEND", part.bytes});
    return piece;
}

Result<void> send_value_pieces(const PieceSource& value, const PieceSink& sink) {
    if (!has_type_row(value.type)) return fail(ErrorKind::refused, std::string(kUnknownTypeError));
    if (has_stored_pieces(value.type)) return module_format_of(value.type)->send_pieces(value, sink);
    ValuePiece piece;
    do {
        piece = value_piece(value, piece.next_cursor);
        if (auto sent = sink(piece.bytes); !sent) return sent;
    } while (piece.next_cursor != 0);
    return {};
}

}  // namespace torc
