#include "search/schema/definition.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/text/ascii.h"
#include "search/schema/field_parser.h"
#include "search/schema/option_words.h"
#include "search/schema/schema_limits.h"
#include "search/text/letter_case.h"
#include "search/text/stop_words.h"

namespace torc {

namespace {
namespace definition_cc {

/// Each of these would change results.
constexpr std::string_view kUnsupportedOptions[] = {
    "FILTER", "TEMPORARY", "PAYLOAD_FIELD", "LANGUAGE_FIELD", "NOOFFSETS", "NOFIELDS", "NOFREQS"};

void take_key_type(OptionWords& words, IndexDefinition& definition) {
    definition.is_on_json = words.accept("JSON");
    if (!definition.is_on_json && !words.accept("HASH")) words.refuse_value("Expected HASH or JSON");
}

void take_stop_words(OptionWords& words, IndexDefinition& definition) {
    std::vector<std::string>& stop_words = definition.stop_words;
    definition.has_own_stop_words = true;
    stop_words.clear();
    for (const std::string_view word : words.take_list(kMaxIndexStopWords)) {
        std::string folded = folded_text(word);
        const auto place = std::ranges::lower_bound(stop_words, folded);
        if (place == stop_words.end() || *place != folded) stop_words.insert(place, std::move(folded));
    }
}

void refuse_option(OptionWords& words) {
    for (const std::string_view option : kUnsupportedOptions)
        if (words.accept(option)) words.refuse_unsupported(option);
    words.refuse("ERR Unknown argument `" + word_for_error(words.peek()) + "`");
}

void take_index_option(OptionWords& words, IndexDefinition& definition) {
    if (words.accept("ON")) {
        take_key_type(words, definition);
    } else if (words.accept("PREFIX")) {
        const std::span<const std::string_view> prefixes = words.take_list(kMaxIndexPrefixes);
        definition.prefixes = std::vector<std::string>(prefixes.begin(), prefixes.end());
    } else if (words.accept("STOPWORDS")) {
        take_stop_words(words, definition);
    } else if (words.accept("LANGUAGE")) {
        definition.language = words.take_language();
    } else if (words.accept("SCORE")) {
        definition.score = words.take_number(0, 1);
    } else if (words.accept("SCORE_FIELD")) {
        definition.score_field = words.take();
    } else if (words.accept("SKIPINITIALSCAN")) {
        definition.skips_initial_scan = true;
    } else if (!words.accept("NOHL") && !words.accept("MAXTEXTFIELDS")) {
        refuse_option(words);
    }
}

void take_fields(OptionWords& words, IndexDefinition& definition) {
    if (words.empty()) words.refuse("ERR Fields arguments are missing");
    while (!words.empty()) {
        FieldSpec field = take_field_spec(words, definition.is_on_json);
        if (definition.field(field.name) != nullptr)
            words.refuse("Duplicate field in schema - " + word_for_error(field.name));
        if (definition.fields.size() == kMaxSchemaFields)
            words.refuse("ERR Schema is limited to " + std::to_string(kMaxSchemaFields) + " fields");
        definition.fields.push_back(std::move(field));
    }
    if (std::cmp_greater(std::ranges::count(definition.fields, FieldType::text, &FieldSpec::type),
                         kMaxSchemaTextFields))
        words.refuse("ERR Schema is limited to " + std::to_string(kMaxSchemaTextFields) + " TEXT fields");
}

void list_hash_fields(IndexDefinition& definition) {
    std::vector<std::string>& names = definition.hash_fields;
    const auto add = [&names](const std::string& name) {
        if (!std::ranges::contains(names, name)) names.push_back(name);
    };
    for (const FieldSpec& field : definition.fields) add(field.path);
    if (!definition.score_field.empty()) add(definition.score_field);
}

Result<void> check_size(std::span<const std::string_view> words) {
    size_t bytes = 0;
    for (const std::string_view word : words) bytes += word.size() + 1;
    if (bytes <= kMaxDefinitionBytes) return {};
    return fail(ErrorKind::invalid,
                "ERR an index's definition may have " + std::to_string(kMaxDefinitionBytes) + " bytes");
}

}  // namespace definition_cc
}  // namespace

bool IndexDefinition::covers(std::string_view key) const {
    return std::ranges::any_of(prefixes,
                               [key](const std::string& prefix) { return key.starts_with(prefix); });
}

bool IndexDefinition::is_stop_word(std::string_view word) const {
    // Indexing asks for every word, and most are longer than any default stop word.
    if (!has_own_stop_words && word.size() > kMaxDefaultStopWordBytes) return false;
    return std::binary_search(stop_words.begin(), stop_words.end(), word, std::less<std::string_view>());
}

const FieldSpec* IndexDefinition::field(std::string_view field_name) const {
    const auto found = std::ranges::find(fields, field_name, &FieldSpec::name);
    return found == fields.end() ? nullptr : &*found;
}

Result<IndexDefinition> parse_definition(std::span<const std::string_view> words) {
    using namespace definition_cc;
    if (const Result<void> size = check_size(words); !size) return fail(size.error());
    IndexDefinition definition;
    definition.stop_words = {std::begin(kDefaultStopWords), std::end(kDefaultStopWords)};

    OptionWords options(words);
    if (options.empty() || options.peek().size() > kMaxSchemaNameBytes)
        options.refuse("ERR an index needs a name of at most " + std::to_string(kMaxSchemaNameBytes) +
                       " bytes");
    definition.name = options.take();
    while (!options.empty() && !word_is(options.peek(), "SCHEMA")) take_index_option(options, definition);
    if (definition.is_on_json && !definition.score_field.empty())
        definition.score_json_path = schema_json_path(options, definition.score_field);
    if (!options.accept("SCHEMA")) options.refuse("ERR No schema found");
    take_fields(options, definition);
    if (const Result<void> result = options.result(); !result) return fail(result.error());

    if (definition.prefixes.empty()) definition.prefixes.emplace_back();
    if (!definition.is_on_json) list_hash_fields(definition);
    definition.words = std::vector<std::string>(words.begin(), words.end());
    return definition;
}

Result<IndexDefinition> altered_definition(const IndexDefinition& old,
                                           std::span<const std::string_view> words) {
    using namespace definition_cc;
    if (const Result<void> size = check_size(words); !size) return fail(size.error());
    OptionWords options(words);
    options.accept("SKIPINITIALSCAN");
    if (!options.accept("SCHEMA") || !options.accept("ADD"))
        options.refuse("ERR FT.ALTER must be followed by SCHEMA ADD");
    std::vector<std::string_view> all_words(old.words.begin(), old.words.end());
    all_words.insert(all_words.end(), options.rest().begin(), options.rest().end());

    // The new words must be fields by themselves, or they could be taken for options of the last old field.
    IndexDefinition expected = old;
    take_fields(options, expected);
    if (const Result<void> result = options.result(); !result) return fail(result.error());
    Result<IndexDefinition> altered = parse_definition(all_words);
    if (altered &&
        !std::ranges::equal(altered->fields, expected.fields, {}, &FieldSpec::path, &FieldSpec::path))
        return fail(ErrorKind::invalid, "ERR the first new field has the name of an option");
    return altered;
}

}  // namespace torc
