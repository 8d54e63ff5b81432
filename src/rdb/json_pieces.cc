#include "rdb/json_pieces.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "resp/command_text.h"
#include "types/json/json_document.h"

namespace torc {
namespace {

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

}  // namespace

Result<void> send_json_pieces(const PieceSource& value, const PieceSink& sink) {
    try {
        JsonDocument document(value.record, value.pages);
        // Each level of nesting weighs its contents again.
        document.budget().allow_for(document.stored_bytes() * kMostJsonDepth);
        return JsonSplitter(document, sink).run();
    } catch (const JsonError& error) {
        return fail(ErrorKind::corrupt, error.reply);
    }
}

}  // namespace torc
