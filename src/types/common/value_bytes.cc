#include "types/common/value_bytes.h"

#include <array>
#include <cstring>
#include <memory>

#include "types/common/page_edits.h"

namespace torc {
namespace {

// A thread keeps this many buffers, since a command changes only a few collections at once.
constexpr size_t kKeptBuffers = 4;
constexpr size_t kKeptCapacity = 64 << 10;

struct SpareBuffers {
    std::array<std::unique_ptr<Buffer>, kKeptBuffers> buffers;
    size_t count = 0;
};
thread_local SpareBuffers spare_buffers;

}  // namespace

/// Keeps the buffer for the thread's next value.
void ValueBytes::keep_buffer() {
    SpareBuffers& spare = spare_buffers;
    if (buffer_->capacity() > kKeptCapacity || spare.count == kKeptBuffers) return;
    buffer_->clear();
    spare.buffers[spare.count++] = std::move(buffer_);
}

/// Copies the record around the place that changes.
void ValueBytes::own(size_t at, size_t removed, size_t added) {
    SpareBuffers& spare = spare_buffers;
    buffer_ = spare.count != 0 ? std::move(spare.buffers[--spare.count]) : std::make_unique<Buffer>();
    const size_t size = view_.size() - removed + added;
    const size_t head = added == removed ? size : at;
    const size_t tail = added == removed ? 0 : size - at - added;
    char* const to = buffer_->prepare(size);
    if (head != 0) std::memcpy(to, view_.data(), head);
    if (tail != 0) std::memcpy(to + at + added, view_.data() + at + removed, tail);
    buffer_->commit(size);
}

char* ValueBytes::splice_copy(std::span<const PageEdit> edits, size_t size) {
    const size_t before = this->size();
    splice_copy(before, 0, size > before ? size - before : 0);
    move_kept_bytes(buffer_->data(), before, edits);
    buffer_->truncate(size);
    return buffer_->data();
}

char* ValueBytes::splice_copy(size_t at, size_t removed, size_t added) {
    if (buffer_ == nullptr) {
        own(at, removed, added);
    } else if (added != removed) {
        const size_t tail = size() - at - removed;
        if (added > removed) buffer_->prepare(added - removed);
        char* const place = buffer_->data() + at;
        if (tail != 0) std::memmove(place + added, place + removed, tail);
        buffer_->truncate(at + added + tail);
    }
    view_ = buffer_->view();
    return buffer_->data() + at;
}

}  // namespace torc
