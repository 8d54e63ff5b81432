#include "node/local/core/left_out_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "base/io/disk.h"

namespace torc {
namespace {

/// Returns the part of a line that identifies its item, with the line end before it. A snapshot gives a key's
/// type as the reason, and a replication stream the command that wrote the same key.
std::string identity_of(const std::string& line) {
    constexpr std::string_view kBeforeReason = " is left out: ";
    const size_t at = line.rfind(kBeforeReason);
    return "\n" + (at == std::string::npos ? line + "\n" : line.substr(0, at + kBeforeReason.size()));
}

}  // namespace

void LeftOutFile::open(Disk& disk, const std::string& directory) {
    const std::lock_guard guard(mutex_);
    disk_ = &disk;
    directory_ = directory;
    path_ = fmt::format("{}/{}", directory, kName);
    has_file_ = disk.exists(path_);
    if (!has_file_) return;
    const std::string text = read_file(disk, path_).value_or("");
    uint64_t keys = 0, others = 0;
    if (!(std::istringstream(text) >> keys >> others)) others = 1;
    keys_ = keys;
    others_ = others;
    if (const size_t end = text.find('\n'); end != std::string::npos) lines_ = text.substr(end);
}

Result<void> LeftOutFile::add(uint64_t keys, uint64_t others, const std::vector<std::string>& lines) {
    const std::lock_guard guard(mutex_);
    const auto is_known = [this](const std::string& line) { return lines_.contains(identity_of(line)); };
    if (std::ranges::all_of(lines, is_known)) return {};
    keys_ += keys;
    others_ += others;
    if (lines_.size() >= kMaxBytes) return {};
    for (const std::string& line : lines) lines_ += line + "\n";
    // Key names may be confidential.
    auto written = replace_file(*disk_, path_, fmt::format("{} {}{}", keys_.load(), others_.load(), lines_),
                                Readers::owner);
    has_file_ |= written.has_value();
    return written;
}

Result<void> LeftOutFile::clear() {
    const std::lock_guard guard(mutex_);
    if (disk_->exists(path_)) {
        if (auto removed = disk_->remove(path_); !removed) return removed;
        if (auto synced = disk_->sync_directory(directory_); !synced) return synced;
    }
    forget();
    return {};
}

void LeftOutFile::notice_removal() {
    const std::lock_guard guard(mutex_);
    if (has_file_ && !disk_->exists(path_)) forget();
}

void LeftOutFile::forget() {
    has_file_ = false;
    lines_ = "\n";
    keys_ = others_ = 0;
}

}  // namespace torc
