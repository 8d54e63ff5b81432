// A connection to one node, which speaks TORC.BACKUP and holds a lease there. One thread; all calls block.
// After an error the link is useless.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/command_pipe.h"
#include "engine/archive/node_history.h"
#include "resp/reply_tree.h"
#include "tools/backup/archive_source.h"
#include "tools/backup/copy_context.h"
#include "tools/backup/moments.h"

namespace torc {

/// The reply to TORC.BACKUP NODES.
struct NodeDescription {
    struct Member {
        uint64_t id = 0;
        std::string address;
    };
    uint64_t id = 0;
    uint64_t cluster_id = 0;  // 0: a single server
    bool has_log = false;
    int64_t retention_seconds = 0;
    std::vector<Member> members;
    std::vector<Member> outside = {};  // live nodes that are not in the ring, such as drained ones
};

class NodeLink final : public ArchiveSource {
  public:
    /// Connects, logs in, reads the description and opens a lease. `while_waiting` is called about once a
    /// second while the node is silent.
    static Result<std::unique_ptr<NodeLink>> open(const CopyContext& context, const ServerAddress& address,
                                                  std::function<void()> while_waiting);
    NodeLink(const CopyContext& context, std::string address, ServerSocket socket);
    /// Closes the lease, if the connection still works.
    ~NodeLink() override;
    NodeLink(const NodeLink&) = delete;
    NodeLink& operator=(const NodeLink&) = delete;

    const std::string& address() const { return address_; }
    const NodeDescription& description() const { return description_; }
    bool has_failed() const { return has_failed_; }

    Result<void> describe();
    /// The history has a live chain.
    Result<NodeHistory> seal(bool with_base);
    /// With the next seal(), the node may drop its log up to here.
    void note_copied(Lsn lsn) { copied_ = lsn; }
    /// `gap`: the times that this backup should have, but can't restore.
    Result<void> report_done(const std::optional<TimeWindow>& gap);
    /// Renews the lease if it hasn't been used for a while. Does nothing inside another call of this link.
    void keep_alive();

    Result<std::string> read(uint64_t chain, const std::string& name, uint64_t offset,
                             uint64_t bytes) override;
    Result<uint64_t> hash(uint64_t chain, const std::string& name, uint64_t offset, uint64_t bytes) override;

  private:
    using Words = std::vector<std::string>;

    /// Sends the commands together. An error reply is an error.
    Result<std::vector<ReplyTree>> ask_all(const std::vector<Words>& commands);
    Result<ReplyTree> ask(const Words& command);
    Words range_command(std::string_view verb, uint64_t chain, const std::string& name, uint64_t offset,
                        uint64_t bytes) const;
    std::unexpected<Error> give_up(ErrorKind kind, std::string_view why);

    const CopyContext& context_;
    const std::string address_;
    CommandPipe pipe_;
    NodeDescription description_;
    std::string lease_;
    Lsn copied_ = 0;
    int64_t used_at_ns_ = 0;
    bool is_asking_ = false, has_failed_ = false;
};

}  // namespace torc
