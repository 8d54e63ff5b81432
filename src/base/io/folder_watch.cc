#include "base/io/folder_watch.h"

#include <sys/inotify.h>

#include <array>
#include <cstring>

namespace torc {

/// The system returns the same descriptor for a folder that it already watches.
FolderWatch::FolderReaders* FolderWatch::readers_of(const std::string& folder) {
    if (events_.get() < 0) events_ = OwnedFd(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
    const int watch =
        ::inotify_add_watch(events_.get(), folder.c_str(), IN_OPEN | IN_ACCESS | IN_CLOSE | IN_ONLYDIR);
    return watch < 0 ? nullptr : &folders_[watch];
}

bool FolderWatch::is_being_read(const std::string& folder) {
    poll();
    const FolderReaders* const readers = readers_of(folder);
    if (readers == nullptr || !readers->last_seen_ns) return false;
    return !readers->open_files.empty() || clock_.monotonic_ns() - *readers->last_seen_ns < kLongestPauseNs;
}

void FolderWatch::poll() {
    while (!folders_.empty()) {
        std::array<char, 8192> bytes;
        const ssize_t size = ::read(events_.get(), bytes.data(), bytes.size());
        if (size <= 0) return;
        for (const char* at = bytes.data(); at < bytes.data() + size;) {
            inotify_event event;
            std::memcpy(&event, at, sizeof event);
            at += sizeof event;
            note_event(event.wd, event.mask, {at, ::strnlen(at, event.len)});
            at += event.len;
        }
    }
}

void FolderWatch::note_event(int watch, uint32_t mask, std::string_view name) {
    // After lost events any file may have been opened or closed. A reader shows again with its next read.
    if ((mask & IN_Q_OVERFLOW) != 0)
        for (auto& [number, readers] : folders_) readers = {{}, clock_.monotonic_ns()};
    if ((mask & IN_IGNORED) != 0) folders_.erase(watch);
    const auto folder = folders_.find(watch);
    if (folder == folders_.end() || (mask & IN_ISDIR) != 0 || ignored_.contains(name)) return;
    FolderReaders& readers = folder->second;
    readers.last_seen_ns = clock_.monotonic_ns();
    if ((mask & IN_CLOSE) != 0)
        readers.open_files.erase(std::string(name));
    else
        readers.open_files.emplace(name);
}

}  // namespace torc
