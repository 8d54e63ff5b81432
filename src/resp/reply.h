// Writes replies in RESP2 or RESP3 into a buffer. The same calls serve both: in RESP2 a map becomes a flat
// array, a set an array, a double a bulk string, a boolean an integer, null a null bulk, a push an array, as
// Redis 7 does it. Thread rule: one thread at a time. Never throws: under a ReplyBound, a write that doesn't
// fit is dropped, and so are all after it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/buffer.h"

namespace torc {

class ReplyWriter {
  public:
    explicit ReplyWriter(Buffer& out, int protocol = 2) : out_(out), protocol_(protocol) {}

    int protocol() const { return protocol_; }
    void set_protocol(int protocol) { protocol_ = protocol; }
    bool resp3() const { return protocol_ == 3; }

    void simple(std::string_view text);  // +text
    void ok();                           // +OK
    /// `-text`: the text carries its own code ("ERR syntax error"). CR and LF inside become spaces.
    void error(std::string_view text);
    void integer(int64_t value);
    void bulk(std::string_view bytes);
    void bulk_integer(int64_t value);  // a number as a bulk string
    void null();                       // RESP2: $-1, RESP3: _
    void null_array();                 // RESP2: *-1, RESP3: _
    void array(size_t count);
    void map(size_t pairs);
    void set(size_t count);
    void push(size_t count);
    void boolean(bool value);
    void double_(double value);  // RESP2: bulk of the shortest form that reads back, as Redis prints it
    void big_number(std::string_view digits);
    /// RESP3: =len\r\ntxt:..., RESP2: bulk. `kind` has three letters.
    void verbatim(std::string_view kind, std::string_view text);
    void raw(std::string_view bytes) {
        if (fits(bytes.size())) out_.append(bytes);
    }

    /// A header whose count isn't known yet: writes nothing now; end_array() puts the header in front of what
    /// was written since. For replies that are built while walking.
    size_t begin_deferred() const { return out_.size(); }
    void end_deferred_array(size_t mark, size_t count) { insert_header(mark, '*', count); }
    void end_deferred_map(size_t mark, size_t pairs);
    void end_deferred_set(size_t mark, size_t count) { insert_header(mark, resp3() ? '~' : '*', count); }

    /// Where the next byte goes, and going back there: to discard what a command wrote.
    size_t position() const { return out_.size(); }
    void rewind(size_t position) { out_.truncate(position); }
    Buffer& buffer() { return out_; }

    /// Number of error() calls so far: lets the caller see that a command failed.
    uint64_t errors() const { return errors_; }

    /// Bytes that may still be written. Up to a header's length of them may stay unused.
    size_t room() const { return end_ - std::min(end_, out_.size()); }
    /// A write was dropped: the reply is incomplete and must not be sent. A loop that can write far more than
    /// the data it reads has to stop on this.
    bool overflowed() const { return end_ == 0; }
    /// For a command that knows in advance that its reply can't fit.
    void overflow() { end_ = 0; }

  private:
    friend class ReplyBound;

    bool fits(size_t bytes) {
        if (__builtin_expect(out_.size() + bytes <= end_, 1)) return true;
        overflow();
        return false;
    }
    void any_bulk(std::string_view bytes);
    void header(char kind, int64_t number);
    void insert_header(size_t mark, char kind, size_t count);

    Buffer& out_;
    int protocol_;
    uint64_t errors_ = 0;
    size_t end_ = SIZE_MAX;  // the position that no write may pass; 0: overflowed
};

/// While it lives, the writer takes at most `most_bytes` more, whatever bound it had. Afterwards the earlier
/// bound holds again, so overflowed() has to be asked before.
class ReplyBound {
  public:
    ReplyBound(ReplyWriter& writer, size_t most_bytes) : writer_(writer), outer_end_(writer.end_) {
        writer.end_ = writer.position() + std::min(most_bytes, SIZE_MAX - writer.position());
    }
    ~ReplyBound() { writer_.end_ = outer_end_; }
    ReplyBound(const ReplyBound&) = delete;
    ReplyBound& operator=(const ReplyBound&) = delete;

  private:
    ReplyWriter& writer_;
    const size_t outer_end_;
};

}  // namespace torc
