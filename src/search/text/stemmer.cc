#include "search/text/stemmer.h"

#include <libstemmer.h>

#include <algorithm>
#include <array>
#include <memory>
#include <new>
#include <string>

#include "base/text/utf8.h"

namespace torc {

namespace {
namespace stemmer_cc {

/// These are Redis' languages except Chinese, which needs a dictionary to find its words.
constexpr auto kLanguages = std::to_array<std::string_view>(
    {"arabic",  "armenian", "basque",     "catalan", "danish",    "dutch",      "english",
     "finnish", "french",   "german",     "greek",   "hindi",     "hungarian",  "indonesian",
     "irish",   "italian",  "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
     "russian", "serbian",  "spanish",    "swedish", "tamil",     "turkish",    "yiddish"});

struct DeleteStemmer {
    void operator()(sb_stemmer* stemmer) const { sb_stemmer_delete(stemmer); }
};

sb_stemmer* stemmer_of_this_thread(std::string_view language) {
    thread_local std::array<std::unique_ptr<sb_stemmer, DeleteStemmer>, kLanguages.size()> stemmers;
    thread_local size_t last = 0;
    if (kLanguages[last] != language) {
        const auto found = std::ranges::find(kLanguages, language);
        if (found == kLanguages.end()) return nullptr;
        last = static_cast<size_t>(found - kLanguages.begin());
    }
    if (!stemmers[last]) stemmers[last].reset(sb_stemmer_new(std::string(language).c_str(), "UTF_8"));
    return stemmers[last].get();
}

bool is_well_formed(std::string_view word) {
    while (!word.empty()) {
        const size_t size = first_utf8_character(word).size;
        if (size == 0) return false;
        word.remove_prefix(size);
    }
    return true;
}

}  // namespace stemmer_cc
}  // namespace

bool has_stemmer(std::string_view language) {
    return stemmer_cc::stemmer_of_this_thread(language) != nullptr;
}

std::string_view stem_of(std::string_view word, std::string_view language) {
    using namespace stemmer_cc;
    if (word.empty() || word.size() > kMaxStemmedBytes || !is_well_formed(word)) return word;
    sb_stemmer* const stemmer = stemmer_of_this_thread(language);
    if (stemmer == nullptr) return word;

    const sb_symbol* const stem = sb_stemmer_stem(stemmer, reinterpret_cast<const sb_symbol*>(word.data()),
                                                  static_cast<int>(word.size()));
    if (stem == nullptr) throw std::bad_alloc();
    const auto size = static_cast<size_t>(sb_stemmer_length(stemmer));
    return size == 0 ? word : std::string_view(reinterpret_cast<const char*>(stem), size);
}

}  // namespace torc
