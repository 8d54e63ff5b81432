#include "consensus/state/entry_queue.h"

#include <cstring>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"

namespace torc::consensus {
namespace {

/// A buffer that a large entry has grown isn't kept for reuse.
constexpr size_t kLargestKeptBuffer = size_t{16} << 20;

}  // namespace

void EntryQueue::begin_run(const Append& append, uint64_t count) {
    const RunHeader header{{append.entry_term, append.previous.number + 1}, count};
    arriving_.append(reinterpret_cast<const char*>(&header), sizeof header);
    count_ += count;
    last_ = {append.entry_term, append.previous.number + count};
}

void EntryQueue::push(const Append& append) {
    was_used_ = true;
    if (append.offset == 0) pieces_.clear();
    if (append.entry_size == 0) {
        uint64_t count = 0;
        for (ByteReader from(append.bytes); !from.at_end(); from.text()) ++count;
        begin_run(append, count);
        arriving_ += append.bytes;
        return;
    }
    pieces_ += append.bytes;
    if (pieces_.size() < append.entry_size) return;
    begin_run(append, 1);
    append_varint(arriving_, pieces_.size());
    arriving_ += pieces_;
    std::string().swap(pieces_);
}

Group::Entry EntryQueue::front() {
    if (run_.count == 0) {
        if (read_at_ == reading_.size()) {
            reading_.swap(arriving_);
            arriving_.clear();
            if (arriving_.capacity() > kLargestKeptBuffer) arriving_.shrink_to_fit();
            read_at_ = 0;
        }
        std::memcpy(&run_, reading_.data() + read_at_, sizeof run_);
        read_at_ += sizeof run_;
    }
    const char* at = reading_.data() + read_at_;
    const size_t size = read_varint(at);
    front_end_ = static_cast<size_t>(at - reading_.data()) + size;
    return {run_.first, {at, size}};
}

void EntryQueue::peek(std::vector<Group::Entry>& into, size_t max_count) const {
    const char* at = reading_.data() + front_end_;
    for (uint64_t n = 1; n < run_.count && n <= max_count; ++n) {
        const size_t size = read_varint(at);
        into.push_back({{run_.first.term, run_.first.number + n}, {at, size}});
        at += size;
    }
}

void EntryQueue::pop() {
    read_at_ = front_end_;
    ++run_.first.number;
    --run_.count;
    --count_;
}

void EntryQueue::clear() {
    arriving_.clear();
    std::string().swap(pieces_);
    read_at_ = reading_.size();
    run_.count = count_ = 0;
}

void EntryQueue::release_memory() {
    if (std::exchange(was_used_, false) || !empty()) return;
    std::string().swap(arriving_);
    std::string().swap(reading_);
    read_at_ = 0;
}

}  // namespace torc::consensus
