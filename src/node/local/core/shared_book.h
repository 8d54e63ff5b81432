// Named texts that every node of a cluster has, the latest change of each winning. What is changed on one
// node reaches all within a moment, and who was away hears of it when it's back: nodes greet each other with
// the digest of their book, and who has another one answers with all of it. Removals count for 30 days.
//
//   what users or functions are here --gather--> book --news--> peers' books --adopt--> what they are there
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/io/repeated_warning.h"
#include "base/result.h"
#include "base/time.h"

namespace torc {

class SharedBook {
  public:
    virtual ~SharedBook() = default;

    /// Once, when all is as configuration and files say: brings it up to the book on the disk.
    Result<void> open();

    /// What to tell all peers: what has changed here since the last call, and the digest. Empty when nothing
    /// has, and `greets` is false.
    std::string news(bool greets);
    /// The whole map as news, if it has changed since `changes_seen`, which is updated. Else empty.
    std::string all_if_changed(uint64_t& changes_seen);
    /// A peer's news. What to tell it in turn; empty: its book is the same.
    std::string merge(std::string_view news);

    /// True when the book has to go to the disk: who is told so calls store(), on a thread that may block.
    bool begin_store();
    void store();
    /// Makes a client's change durable before its reply, and so waits for the disk. After an error, whose
    /// message is a whole error reply, the change stays in force and is stored later.
    Result<void> commit();
    /// True once after commit(): peers are told at the end of that turn, not with the next tick.
    bool take_urgent() {
        return is_urgent_.load(std::memory_order_relaxed) &&
               is_urgent_.exchange(false, std::memory_order_relaxed);
    }
    /// At a shutdown, once no other thread uses the book: writes what isn't on the disk yet.
    void store_last_changes();

  protected:
    struct Entry {
        uint64_t stamp = 0;               // of the change: microseconds since 1970, and more than any before
        std::optional<std::string> text;  // none: removed

        auto operator<=>(const Entry&) const = default;
    };
    using Book = std::map<std::string, Entry, std::less<>>;

    /// `what`: for messages. `file`: in the directory of the data. The rest outlives this.
    SharedBook(std::string_view what, std::string_view file, Disk& disk, const Clock& clock,
               std::string directory, Readers readers = Readers::all)
        : what_(what),
          file_(file),
          disk_(disk),
          clock_(clock),
          directory_(std::move(directory)),
          readers_(readers) {}

    // ---- with the mutex held
    /// Calls note() for what has been changed here since the last time.
    virtual void gather() = 0;
    /// A peer's change is in the book now.
    virtual void adopt(const std::string& name, const Entry& entry) = 0;
    /// open() has read the book, if there is one.
    virtual void read_from_disk() {}
    /// May it be written as it is?
    virtual bool may_store() const { return true; }

    void note(const std::string& name, std::optional<std::string> text);
    /// The same for a change of an unknown time, which is told to those who know no newer one.
    void note_older(const std::string& name, std::string text);
    const Book& book() const { return book_; }
    uint64_t now_us() const { return static_cast<uint64_t>(clock_.wall_us()); }

    mutable std::mutex mutex_;

  private:
    Result<void> write_changes();
    bool take(const std::string& name, Entry entry);
    std::string encode(const Book& entries) const;
    uint64_t digest() const;
    bool is_forgotten(const Entry& entry) const;

    const std::string_view what_, file_;
    Disk& disk_;
    const Clock& clock_;
    const std::string directory_;
    const Readers readers_;  // of the file

    Book book_, news_;  // news_: what peers haven't been told
    uint64_t latest_ = 0;
    uint64_t changes_ = 0, stored_changes_ = 0;
    bool is_storing_ = false;
    std::atomic<bool> is_urgent_{false};
    std::mutex file_mutex_;  // for the file and trouble_; taken before mutex_
    RepeatedWarning trouble_{clock_};
};

}  // namespace torc
