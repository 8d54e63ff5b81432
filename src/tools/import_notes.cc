#include "tools/import_notes.h"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <vector>

#include "base/io/disk.h"
#include "import/redis_import.h"
#include "resp/command_text.h"

namespace torc {
namespace {

constexpr const char* kFile = "torc-import.steps";
constexpr const char* kKeptFile = "torc-import.expiring";
constexpr std::string_view kVersion = "1 ";

namespace fs = std::filesystem;

}  // namespace

ImportNotes::ImportNotes(const std::string& path, const std::string& to) {
    std::error_code error;
    std::vector<fs::path> files;
    if (fs::is_directory(path, error))
        for (const auto& entry : fs::directory_iterator(path, error)) files.push_back(entry.path());
    else
        files.emplace_back(path);
    uintmax_t bytes = 0;
    fs::file_time_type newest = fs::file_time_type::min();
    for (const fs::path& file : files) {
        if (const uintmax_t size = fs::file_size(file, error); !error) bytes += size;
        if (const fs::file_time_type changed = fs::last_write_time(file, error); !error)
            newest = std::max(newest, changed);
    }
    what_ = fmt::format(" {} {} {} {}\n", bytes, newest.time_since_epoch().count(), to,
                        fs::absolute(path, error).string());
}

uint64_t ImportNotes::steps_done() const {
    if (!posix_disk().exists(kFile)) return 0;
    const auto text = read_file(posix_disk(), kFile);
    if (!text || !text->starts_with(kVersion)) return 0;
    uint64_t steps = 0;
    const char* const end = text->data() + text->size();
    const auto read = std::from_chars(text->data() + kVersion.size(), end, steps);
    return read.ec == std::errc() && std::string_view(read.ptr, end) == what_ ? steps : 0;
}

Result<void> ImportNotes::take_up(CommandPipe& server) const {
    if (steps_done() == 0) return {};
    const auto sent = RedisImport(server, [](double) {}).run(kKeptFile);
    if (!sent) return fail(sent.error());
    if (auto removed = posix_disk().remove(kFile); !removed) return removed;
    if (auto synced = posix_disk().sync_directory("."); !synced) return synced;
    return posix_disk().remove(kKeptFile);
}

Result<void> ImportNotes::keep(std::initializer_list<std::string_view> words) {
    if (kept_ == nullptr) {
        (void)posix_disk().remove(kKeptFile);  // an earlier import may have left one
        auto created = posix_disk().create_private(kKeptFile);
        if (!created) return fail(created.error());
        kept_ = std::move(*created);
    }
    std::string command;
    append_command(command, words);
    const std::string_view bytes = command;
    auto written = kept_->write_at(kept_bytes_, {&bytes, 1});
    if (written) kept_bytes_ += bytes.size();
    return written;
}

Result<void> ImportNotes::write(uint64_t steps) {
    if (auto kept = keep({"SELECT", "0"}); !kept) return kept;  // where an import begins
    if (auto synced = kept_->sync(); !synced) return synced;
    return replace_file(posix_disk(), kFile, fmt::format("{}{}{}", kVersion, steps, what_));
}

}  // namespace torc
