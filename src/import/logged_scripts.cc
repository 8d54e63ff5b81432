#include "import/logged_scripts.h"

#include "base/hashing/sha1.h"
#include "base/text/ascii.h"

namespace torc {

void LoggedScripts::expand(std::vector<std::string_view>& words) {
    if (words.size() < 2) return;
    if (word_is(words[0], "eval")) source_by_sha1_.try_emplace(sha1_hex(words[1]), words[1]);
    if (!word_is(words[0], "evalsha")) return;
    const auto known = source_by_sha1_.find(lower_case(words[1]));
    if (known == source_by_sha1_.end()) return;
    words[0] = "EVAL";
    words[1] = known->second;
}

}  // namespace torc
