// Stores the definitions of search indexes and their aliases, and merges them with those of other nodes.
//
// export/index_file.h describes the entries.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "commands/search/search_access.h"
#include "export/index_file.h"
#include "node/local/core/replicated_map.h"

namespace torc {

class IndexCatalog final : public ReplicatedMap {
  public:
    /// It is called after each change, in their order. It must not call the catalog.
    using Listener = std::function<void(const IndexDefinitions&)>;

    /// `directory` is the data directory. The references must outlive this.
    IndexCatalog(Disk& disk, const Clock& clock, std::string directory, Listener listener)
        : ReplicatedMap("search indexes", kIndexCatalogFileName, disk, clock, std::move(directory)),
          listener_(std::move(listener)) {}

    std::shared_ptr<const IndexDefinitions> definitions() const;
    /// False until there has been an index, here or on a peer.
    bool has_entries() const { return has_entries_.load(std::memory_order_relaxed); }

    /// As SearchAccess::change().
    Result<void> change(const SearchAccess::Edit& edit);
    /// As merge(), but it waits until the result is on disk.
    Result<std::string> merge_and_store(std::string_view updates);

    /// On a cluster: the monotonic time at which the lease of these definitions began; 0: there was none.
    std::atomic<int64_t> exchanged_ms{0};

  private:
    void gather() override {}
    void adopt(const std::string& name, const Entry& entry) override;
    void merged() override;

    void note_differences(const IndexDefinitions& next);
    void publish();

    const Listener listener_;
    IndexDefinitions latest_;  // under mutex_, as is the next
    bool is_published_ = true;
    mutable std::mutex published_mutex_;
    std::shared_ptr<const IndexDefinitions> published_ = std::make_shared<const IndexDefinitions>();
    std::atomic<bool> has_entries_{false};
};

}  // namespace torc
