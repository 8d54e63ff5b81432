#include "rdb/search_aux.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <span>
#include <utility>

#include "rdb/module_data.h"

namespace torc {
namespace {
namespace search_aux_cc {

using Words = std::vector<std::string>;

/// The versions of the layout that changed something.
enum Since : unsigned {
    kOldest = 20,
    kMultiVectors = 21,
    kShapes = 23,
    kIndexAll = 24,
    kVamana = 25,
    kRerank = 27
};
constexpr unsigned kNewestKnown = kRerank;

enum IndexFlag : uint64_t {
    kHasOffsets = 0x1,
    kHasFieldFlags = 0x2,
    kHasStopWords = 0x8,
    kHasFrequencies = 0x10,
    kHasSynonyms = 0x100,
    kIsTemporary = 0x200,
};
enum FieldKind : uint64_t { kText = 1, kNumeric = 2, kGeo = 4, kTag = 8, kVector = 16, kShape = 32 };
enum Algorithm : uint64_t { kFlat = 0, kHnsw = 1, kTiered = 2, kSvs = 3 };

constexpr uint64_t kSortable = 0x1, kUnnormalized = 0x20, kCaseSensitiveTags = 0x1;
/// In an order that Redis accepts too.
constexpr std::pair<uint64_t, std::string_view> kFieldOptions[] = {
    {0x2, "NOSTEM"},         {0x40, "WITHSUFFIXTRIE"}, {0x100, "INDEXEMPTY"}, {0x200, "INDEXMISSING"},
    {kSortable, "SORTABLE"}, {kUnnormalized, "UNF"},   {0x4, "NOINDEX"}};
constexpr uint64_t kPhonetic = 0x8;

// Each is in the order of its numbers.
constexpr std::string_view kLanguages[] = {
    "english",    "arabic",  "basque",    "catalan",    "chinese",   "danish",  "dutch",      "finnish",
    "french",     "german",  "greek",     "hindi",      "hungarian", "italian", "indonesian", "irish",
    "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",  "russian", "spanish",    "swedish",
    "tamil",      "turkish", "armenian",  "serbian",    "yiddish",   "tagalog", "malay"};
constexpr std::string_view kVectorTypes[] = {"FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8"};
constexpr uint64_t kVectorTypeBytes[] = {4, 8, 2, 2, 1, 1};
constexpr std::string_view kMetrics[] = {"L2", "IP", "COSINE"};

void add(Words& to, std::initializer_list<std::string_view> words) {
    to.insert(to.end(), words.begin(), words.end());
}

void add_counted(Words& to, std::string_view option, const Words& list) {
    add(to, {option, std::to_string(list.size())});
    to.insert(to.end(), list.begin(), list.end());
}

std::string name_of(uint64_t number, std::span<const std::string_view> names) {
    return number < names.size() ? std::string(names[number]) : fmt::format("number {}", number);
}

class Reader {
  public:
    Reader(PayloadReader in, unsigned version) : in_(in), version_(version) {}

    std::optional<SearchAux> read() {
        for (uint64_t left = number(); left > 0 && fits_; --left) read_index();
        return fits_ && read_module_end(in_) ? std::optional(std::move(all_)) : std::nullopt;
    }

  private:
    template <class T>
    T checked(std::optional<T> field) {
        fits_ = fits_ && field.has_value();
        return fits_ ? std::move(*field) : T{};
    }
    uint64_t number() { return static_cast<uint64_t>(checked(read_module_signed(in_))); }
    std::string fraction() { return fmt::to_string(checked(read_module_double(in_))); }
    std::string bytes() { return checked(read_module_string(in_)); }
    /// Reads a string that was saved with its terminator.
    std::string text() {
        std::string text = bytes();
        if (text.ends_with('\0')) text.pop_back();
        return text;
    }
    Words list(std::string (Reader::*item)()) {
        Words items;
        for (uint64_t left = number(); left > 0 && fits_; --left) items.push_back((this->*item)());
        return items;
    }
    /// Call it where a string or the end mark must follow.
    void pass_newer_numbers() {
        if (version_ <= kNewestKnown) return;
        for (PayloadReader ahead = in_, next = in_;
             !read_module_string_mark(next) && pass_module_field(ahead);)
            in_ = next = ahead;
    }

    void read_index();
    void read_field(Words& out);
    void read_vector(Words& out);
    void read_vector_tuning(uint64_t algorithm, Words& settings);
    void read_rule(Words& out);
    void pass_synonyms();

    PayloadReader in_;
    const unsigned version_;
    bool fits_ = true;
    SearchAux all_;
};

void Reader::read_index() {
    Words words = {text()}, schema = {"SCHEMA"};
    const uint64_t flags = number();
    for (uint64_t left = number(); left > 0 && fits_; --left) read_field(schema);
    read_rule(words);
    if ((flags & kHasStopWords) != 0) add_counted(words, "STOPWORDS", list(&Reader::bytes));
    if ((flags & kHasSynonyms) != 0) {
        pass_synonyms();
        all_.with_synonyms.push_back(words.front());
    }
    const uint64_t idle_limit_ms = number();
    if ((flags & kIsTemporary) != 0) add(words, {"TEMPORARY", std::to_string(idle_limit_ms / 1000)});
    if ((flags & kHasOffsets) == 0) add(words, {"NOOFFSETS"});
    if ((flags & kHasFieldFlags) == 0) add(words, {"NOFIELDS"});
    if ((flags & kHasFrequencies) == 0) add(words, {"NOFREQS"});
    words.insert(words.end(), schema.begin(), schema.end());
    all_.indexes.push_back({std::move(words), list(&Reader::text)});
    std::ranges::sort(all_.indexes.back().aliases);
    pass_newer_numbers();
}

void Reader::read_field(Words& out) {
    const std::string name = text();
    if (number() != 0) add(out, {text(), "AS"});
    add(out, {name});
    const uint64_t kind = number();
    uint64_t options = number();
    number();  // the place among the sortable fields
    if (kind == kText) {
        number();  // the place among the text fields
        add(out, {"TEXT"});
        if (const std::string weight = fraction(); weight != "1") add(out, {"WEIGHT", weight});
        if ((options & kPhonetic) != 0) add(out, {"PHONETIC", "dm:en"});  // the matcher isn't saved
    } else if (kind == kTag) {
        add(out, {"TAG"});
        if ((number() & kCaseSensitiveTags) != 0) add(out, {"CASESENSITIVE"});
        if (const std::string separator = text(); !separator.empty()) add(out, {"SEPARATOR", separator});
    } else if (kind == kVector) {
        read_vector(out);
    } else if (kind == kShape) {
        if (version_ >= kShapes) number();  // the coordinate system
        add(out, {"GEOSHAPE"});
    } else {
        fits_ = fits_ && (kind == kNumeric || kind == kGeo);
        add(out, {kind == kNumeric ? "NUMERIC" : "GEO"});
    }
    if ((options & kSortable) == 0) options &= ~kUnnormalized;
    for (const auto& [bit, word] : kFieldOptions)
        if ((options & bit) != 0) add(out, {word});
}

void Reader::read_vector(Words& out) {
    const uint64_t vector_bytes = number();
    uint64_t algorithm = number();
    if (algorithm == kTiered) {
        algorithm = number();
        number();  // a threshold for background work
    }
    const uint64_t type = number(), dimensions = number(), metric = number();
    fits_ = fits_ && (algorithm == kFlat || algorithm == kHnsw || algorithm == kSvs) &&
            (type >= std::size(kVectorTypeBytes) || dimensions * kVectorTypeBytes[type] == vector_bytes);
    if (version_ >= kMultiVectors) number();  // whether the path finds several vectors
    Words settings = {"TYPE",
                      name_of(type, kVectorTypes),
                      "DIM",
                      std::to_string(dimensions),
                      "DISTANCE_METRIC",
                      name_of(metric, kMetrics)};
    read_vector_tuning(algorithm, settings);
    add(out, {"VECTOR"});
    add_counted(out, algorithm == kFlat ? "FLAT" : algorithm == kHnsw ? "HNSW" : "SVS-VAMANA", settings);
    pass_newer_numbers();
}

void Reader::read_vector_tuning(uint64_t algorithm, Words& settings) {
    constexpr int kSvsNumbers = 5;
    if (version_ < kVamana) number();                        // INITIAL_CAP
    if (version_ < kVamana && algorithm == kFlat) number();  // BLOCK_SIZE
    if (algorithm == kHnsw) {
        for (const std::string_view name : {"M", "EF_CONSTRUCTION", "EF_RUNTIME"})
            add(settings, {name, std::to_string(number())});
        if (version_ >= kVamana) add(settings, {"EPSILON", fraction()});
        if (version_ >= kRerank) number();
    } else if (algorithm == kSvs) {
        for (int i = 0; i < kSvsNumbers; ++i) number();
        fraction();
    }
}

void Reader::read_rule(Words& out) {
    add(out, {"ON", text()});
    if (const Words prefixes = list(&Reader::text); prefixes != Words{""})
        add_counted(out, "PREFIX", prefixes);
    for (const std::string_view option : {"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"})
        if (number() != 0) add(out, {option, text()});
    if (const std::string score = fraction(); score != "1") add(out, {"SCORE", score});
    if (const uint64_t language = number(); language != 0)
        add(out, {"LANGUAGE", name_of(language, kLanguages)});
    if (version_ >= kIndexAll) number();  // it only speeds up the query *
}

void Reader::pass_synonyms() {
    for (uint64_t terms = number(); terms > 0 && fits_; --terms) {
        text();
        list(&Reader::text);
    }
}

}  // namespace search_aux_cc
}  // namespace

std::optional<SearchAux> read_search_aux(PayloadReader in, unsigned version) {
    return version < search_aux_cc::kOldest ? std::nullopt : search_aux_cc::Reader(in, version).read();
}

}  // namespace torc
