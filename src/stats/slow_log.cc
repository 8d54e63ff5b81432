#include "stats/slow_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/bytes/varint.h"

namespace torc {

ShortenedWords::ShortenedWords(Args words)
    : omitted_(words.size() > SlowLog::kMaxWords ? words.size() - SlowLog::kMaxWords + 1 : 0) {
    words = words.first(words.size() - omitted_);
    size_t size = 0;
    for (const std::string_view word : words)
        size += varint_size(word.size()) + std::min(word.size(), SlowLog::kMaxWordBytes);
    bytes_.resize(size, boost::container::default_init);
    char* to = bytes_.data();
    for (const std::string_view word : words) {
        to = write_varint(to, word.size());
        to += word.copy(to, SlowLog::kMaxWordBytes);
    }
}

std::vector<std::string> ShortenedWords::strings() const {
    std::vector<std::string> words;
    for (const char* at = bytes_.data(); at != bytes_.data() + bytes_.size();) {
        const size_t size = read_varint(at), kept = std::min(size, SlowLog::kMaxWordBytes);
        words.emplace_back(at, kept);
        if (kept != size) words.back() += fmt::format("... ({} more bytes)", size - kept);
        at += kept;
    }
    if (omitted_ != 0) words.push_back(fmt::format("... ({} more arguments)", omitted_));
    return words;
}

void SlowLog::add(Args words, int64_t amount, int64_t unix_seconds, std::string_view client_address,
                  std::string_view client_name, size_t max_length) {
    add_shortened(ShortenedWords(words).strings(), amount, unix_seconds, client_address, client_name,
                  max_length);
}

void SlowLog::add_shortened(std::vector<std::string> words, int64_t amount, int64_t unix_seconds,
                            std::string_view client_address, std::string_view client_name,
                            size_t max_length) {
    SlowLogEntry entry;
    entry.unix_seconds = unix_seconds;
    entry.amount = amount;
    entry.client_address = client_address;
    entry.client_name = client_name;
    entry.words = std::move(words);
    std::lock_guard lock(mutex_);
    entry.id = next_id_++;
    entries_.push_front(std::move(entry));
    while (entries_.size() > max_length) entries_.pop_back();
}

std::vector<SlowLogEntry> SlowLog::newest(size_t count) const {
    std::lock_guard lock(mutex_);
    const auto end = entries_.begin() + static_cast<std::ptrdiff_t>(std::min(count, entries_.size()));
    return {entries_.begin(), end};
}

size_t SlowLog::size() const {
    std::lock_guard lock(mutex_);
    return entries_.size();
}

void SlowLog::reset() {
    std::lock_guard lock(mutex_);
    entries_.clear();
}

}  // namespace torc
