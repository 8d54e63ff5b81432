#include "node/leaderless/transfer/cell_stream.h"

#include <utility>
#include <vector>

#include "engine/key_cursor.h"
#include "keyspace/cluster_state/shared_copy.h"
#include "repl/cell/cell.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

class StreamPage {
  public:
    StreamPage(const ClusterCore& cluster, Copies least)
        : placement_(cluster.placement), ring_(cluster.topology()->ring), least_(least) {}

    bool is_full() const { return bytes_.size() >= Exchange::kPageBytes || visited_ >= Exchange::kPageKeys; }

    void add(const WalkedKey& key) {
        ++visited_;
        if (!key.is_sound() || key.key.size() + key.value.size() > Exchange::kPageBytes ||
            is_paged_cell(key.value) || !is_shared(placement_, *ring_, least_, key.key) ||
            (key.record == nullptr && !CellView::parse(key.value)))
            return;
        bytes_ += key.key;
        const size_t key_end = bytes_.size();
        append_replicated(bytes_, key.value);
        sizes_.emplace_back(key.key.size(), bytes_.size() - key_end);
    }

    std::string encoded(uint64_t next_cursor) const {
        StreamReply reply{next_cursor, {}};
        reply.cells.reserve(sizes_.size());
        std::string_view rest = bytes_;
        for (const auto& [key, cell] : sizes_) {
            reply.cells.push_back({rest.substr(0, key), rest.substr(key, cell)});
            rest.remove_prefix(key + cell);
        }
        return encode(reply);
    }

  private:
    const KeyPlacement& placement_;
    const std::shared_ptr<const RingTable> ring_;
    const Copies least_;
    std::string bytes_;                             // keys and cells in turn
    std::vector<std::pair<size_t, size_t>> sizes_;  // of each key and its cell
    size_t visited_ = 0;
};

}  // namespace

std::string read_stream_page(Store& store, const ClusterCore& cluster, const StreamRequest& request,
                             Copies least) {
    StreamPage page(cluster, least);
    uint64_t cursor = request.cursor == 0 ? Store::first_scan_cursor(request.shard) : request.cursor;
    if (Store::scan_shard(cursor) != request.shard) return page.encoded(0);
    KeyCursor keys(store, 0, KeyCursor::LogReads::deferred);
    const KeyCursor::Visit visit = [&](const WalkedKey& key) {
        key.state == WalkedKey::State::unread ? keys.note_record(key.address) : page.add(key);
    };
    do {
        auto lock = keys.lock_bucket(cursor);
        cursor = keys.walk_buckets(cursor, visit).value_or(0);
        lock.unlock();
        if (!keys.read_noted(visit)) cursor = 0;
    } while (cursor != 0 && !page.is_full());
    return page.encoded(cursor);
}

}  // namespace torc
