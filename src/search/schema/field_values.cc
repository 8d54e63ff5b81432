#include "search/schema/field_values.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "resp/number.h"
#include "search/schema/json_reader.h"
#include "search/schema/option_words.h"
#include "search/text/letter_case.h"
#include "search/text/tag_splitter.h"
#include "search/vector/vector_blob.h"
#include "types/zset/geohash.h"

namespace torc {

namespace {
namespace field_values_cc {

/// A path can match a value many times. Its matches may be so many times as large as the document.
constexpr size_t kMaxMatchedPerByte = 4;
/// The memory that an unusual document needed isn't kept for the next.
constexpr size_t kMaxKeptValues = 1024, kMaxKeptBufferBytes = 64 << 10;

template <class Value>
void reset_list(std::vector<Value>& list) {
    if (list.capacity() > kMaxKeptValues) list = std::vector<Value>();
    list.clear();
}

void reset_values(FieldValues& values) {
    values.is_present = false;
    values.first_text = {};
    reset_list(values.strings);
    reset_list(values.numbers);
    reset_list(values.points);
    reset_list(values.vectors);
}

/// As parse_double(), but faster for the usual spellings.
std::optional<double> number_in(std::string_view text) {
    double number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error == std::errc() && end == text.data() + text.size() && !std::isnan(number)) return number;
    return parse_double(text);
}

/// The longitude comes first, and a comma or a blank separates the two.
std::optional<GeoValue> point_in(std::string_view text) {
    const size_t gap = text.find_first_of(", ");
    const size_t second = text.find_first_not_of(", ", gap);
    if (second == std::string_view::npos) return std::nullopt;
    const std::optional<double> longitude = number_in(text.substr(0, gap));
    const std::optional<double> latitude = number_in(text.substr(second));
    if (!longitude || !latitude) return std::nullopt;
    if (std::abs(*longitude) > geo::kMaxLongitude || std::abs(*latitude) > geo::kMaxLatitude)
        return std::nullopt;
    return GeoValue{*longitude, *latitude};
}

std::string expectation_of(const FieldSpec& field) {
    switch (field.type) {
        case FieldType::text:
            return "a string";
        case FieldType::tag:
            return "a string or a boolean";
        case FieldType::numeric:
            return "a number";
        case FieldType::geo:
            return "a longitude and a latitude";
        case FieldType::vector:
            break;
    }
    return "a vector of " + std::to_string(field.vector.dimensions) + " dimensions";
}

}  // namespace field_values_cc
}  // namespace

/// Reads one document. The methods that add a value return false if it is malformed.
class DocumentValues::Reader {
  public:
    Reader(DocumentValues& values, const IndexDefinition& definition, const Document& document)
        : values_(values), definition_(definition), document_(document) {
        values.fields_.resize(definition.fields.size());
        if (values.buffers_.size() > field_values_cc::kMaxKeptValues) values.buffers_.clear();
        for (size_t i = 0; i < std::min(values.used_buffers_, values.buffers_.size()); ++i)
            if (values.buffers_[i].capacity() > field_values_cc::kMaxKeptBufferBytes)
                std::string().swap(values.buffers_[i]);
        values.used_buffers_ = 0;
        if (document.is_json()) json_.emplace(document.json, new_buffer());
    }

    Result<void> read_fields(size_t begin, size_t end) {
        if (document_.is_json() != definition_.is_on_json)
            return fail(ErrorKind::invalid, "the key's type is not the index's");
        try {
            for (size_t number = begin; number < end; ++number) {
                field_ = &definition_.fields[number];
                out_ = &values_.fields_[number];
                field_values_cc::reset_values(*out_);
                if (json_ ? read_json_field(*json_) : read_hash_field()) continue;
                return fail(ErrorKind::invalid, "the field `" + word_for_error(field_->name) +
                                                    "` must hold " +
                                                    field_values_cc::expectation_of(*field_));
            }
        } catch (const JsonError& error) {
            return fail(ErrorKind::invalid, error.reply);
        }
        return {};
    }

    double read_score() {
        if (definition_.score_field.empty()) return definition_.score;
        std::string_view text;
        if (json_) {
            try {
                json_->select(definition_.score_json_path, [&text](JsonItem item) {
                    text = item;
                    return false;
                });
            } catch (const JsonError&) {
                return definition_.score;
            }
        } else if (const std::string* value = hash_value(definition_.score_field)) {
            text = *value;
        }
        const std::optional<double> score = field_values_cc::number_in(text);
        return score && std::isfinite(*score) ? *score : definition_.score;
    }

  private:
    std::string& new_buffer() {
        if (values_.used_buffers_ == values_.buffers_.size()) values_.buffers_.emplace_back();
        std::string& buffer = values_.buffers_[values_.used_buffers_++];
        buffer.clear();
        return buffer;
    }

    const std::string* hash_value(std::string_view name) const {
        const auto found = std::ranges::find(document_.fields, name, &Document::Field::name);
        return found == document_.fields.end() ? nullptr : &found->value;
    }

    bool read_hash_field() {
        const std::string* const value = hash_value(field_->path);
        if (value == nullptr) return true;
        out_->is_present = true;
        if (field_->type == FieldType::numeric) return add_number(*value);
        if (field_->type != FieldType::vector) return add_string(*value);
        out_->vectors.emplace_back(*value);
        return value->size() == blob_bytes(field_->vector);
    }

    bool read_json_field(SearchJsonReader& json) {
        struct {
            size_t room_bytes;
            bool is_good = true;
        } state{document_.json.size() * field_values_cc::kMaxMatchedPerByte};
        json.select(field_->json_path, [this, &state](JsonItem item) {
            if (item.size() > state.room_bytes) throw JsonError{"a path matches the same values too often"};
            state.room_bytes -= item.size();
            return state.is_good = add_json_match(item);
        });
        return state.is_good;
    }

    bool add_json_match(JsonItem item) {
        if (item != "null") out_->is_present = true;
        const bool is_one_vector = field_->type == FieldType::vector && !item.starts_with("[[");
        if (!item.starts_with('[') || is_one_vector) return add_json_value(item);
        for (JsonItems elements(json_contents(item)); !elements.empty();)
            if (!add_json_value(elements.take())) return false;
        return true;
    }

    bool add_json_value(JsonItem item) {
        if (item == "null") return true;
        if (field_->type == FieldType::numeric) return add_number(item);
        if (field_->type == FieldType::vector)
            return item.starts_with('[') && add_vector(json_contents(item));
        if (item == "true" || item == "false") return field_->type == FieldType::tag && add_string(item);
        if (!item.starts_with('"')) return false;
        const std::string_view contents = json_contents(item);
        return add_string(contents.contains('\\') ? json_unescaped(contents, new_buffer()) : contents);
    }

    bool add_number(std::string_view text) {
        const std::optional<double> number = field_values_cc::number_in(text);
        if (number) out_->numbers.push_back(*number);
        return number.has_value();
    }

    bool add_vector(std::string_view numbers) {
        const VectorSpec& spec = field_->vector;
        std::string& blob = new_buffer();
        blob.reserve(blob_bytes(spec));
        const char* at = numbers.data();
        const char* const end = at + numbers.size();
        for (uint32_t left = spec.dimensions; left > 0; --left) {
            double number = 0;
            const auto [behind, error] = std::from_chars(at, end, number);
            if (error != std::errc() || (behind == end) != (left == 1)) return false;
            append_element(blob, spec.type, number);
            at = behind == end ? end : behind + 1;
        }
        out_->vectors.emplace_back(blob);
        return true;
    }

    bool add_string(std::string_view text) {
        if (out_->first_text.data() == nullptr) out_->first_text = text;
        if (field_->type == FieldType::geo) {
            const std::optional<GeoValue> point = field_values_cc::point_in(text);
            if (point) out_->points.push_back(*point);
            return point.has_value();
        }
        if (field_->type == FieldType::text) {
            keep_string(text);
            return true;
        }
        for (TagSplitter tags(text, field_->separator); tags.next();) {
            const bool stays = field_->is_case_sensitive || is_folded_ascii(tags.tag());
            keep_string(stays ? tags.tag() : folded_text(tags.tag(), new_buffer()));
        }
        return true;
    }

    void keep_string(std::string_view text) {
        if (!text.empty() || field_->indexes_empty) out_->strings.push_back(text);
    }

    DocumentValues& values_;
    const IndexDefinition& definition_;
    const Document& document_;
    std::optional<SearchJsonReader> json_;
    const FieldSpec* field_ = nullptr;
    FieldValues* out_ = nullptr;
};

Result<void> DocumentValues::extract(const IndexDefinition& definition, const Document& document) {
    Reader reader(*this, definition, document);
    Result<void> result = reader.read_fields(0, definition.fields.size());
    if (result) score_ = reader.read_score();
    return result;
}

Result<void> DocumentValues::extract_field(const IndexDefinition& definition, const Document& document,
                                           FieldNumber field) {
    return Reader(*this, definition, document).read_fields(field, size_t{field} + 1);
}

}  // namespace torc
