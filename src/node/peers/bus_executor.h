// Runs commands that no client of this node sent: what peers ask for, and what the coordinator asks of its
// own node. An internal connection with a queue of commands instead of a socket, so that whatever makes a
// client's command wait (a locked shard, a key on disk, a full log buffer) is dealt with in the same place.
//
// Commands run in order; each one's reply goes to its sink when the log has passed what it depends on. On its
// worker's thread only.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/inline_function.h"
#include "commands/acl/user_table.h"
#include "node/local/clients/client_core.h"

namespace torc {

class BusExecutor final : public ClientPort, public CommandFeeder {
  public:
    /// `reply`: RESP, or the raw bytes of an internal command.
    using Sink = InlineFunction<void(std::string_view reply)>;
    struct Settings : RequestOptions {
        TraceRoute trace;
        bool resp3 = false;
        bool readonly = false;
        DbId db = 0;
        std::string user{kPeerUser};  // whose rules are applied once more
        std::optional<std::string> origin_user = std::nullopt;  // who sent it, if that's known
        bool local = false;    // its client is on this machine
        bool aborts = false;   // a transaction that has a command which may not run here
        /// The caller has another command on this shard. If this one runs at once, it may leave its log frame
        /// open and its shard locked (SharedFrame). The caller must then release the locks.
        bool has_neighbour = false;
        std::shared_ptr<WriteAcks> writes =
            nullptr;  // where its writes are counted; null: this connection's own
    };

    static constexpr size_t kMaxWaitingBytes = size_t{16} << 20;

    explicit BusExecutor(WorkerCore& worker);
    ~BusExecutor() override;

    /// Runs it now, or after those before it. `spec` null: found by its name. The words are copied when it
    /// has to wait.
    void run(const CommandSpec* spec, const std::vector<std::string_view>& words, const Settings& settings,
             Sink sink);
    /// As run(), but when its turn has come it first calls `prepare`. The command and those after it wait
    /// until that has called `done`, which it must do on this thread, and not at once. `prepare` is skipped
    /// if many bytes wait behind it: this thread then does the work, and so slows the sender down.
    using Preparation = std::function<void(std::function<void()> done)>;
    void run_prepared(Preparation prepare, const CommandSpec* spec,
                      const std::vector<std::string_view>& words, Sink sink);
    /// A transaction's queue and its EXEC.
    void run_transaction(const std::vector<std::vector<std::string_view>>& commands, const Settings& settings,
                         Sink sink);
    bool idle() const { return queue_.empty() && sinks_.empty(); }
    /// Keeps `mark`, in place of any other, until the commands that it was given so far are answered.
    void keep_until_answered(const std::shared_ptr<void>& mark);
    /// Something has yet to run; replies that wait don't count.
    bool has_work() const;
    /// Call it once a tick. True if the running command has been fetching the pages of a large value for
    /// several ticks, and has got more of them since the last call.
    bool has_moving_fetch();
    /// Of commands that haven't begun.
    size_t waiting_bytes() const { return waiting_bytes_; }
    /// True if so much waits that a peer must try again later. Nothing slows the sender down during a
    /// preparation, so the limit is higher then.
    bool is_overloaded() const {
        return waiting_bytes_ >
               (prepared_bytes_ == 0 ? kMaxWaitingBytes : 4 * (kMaxWaitingBytes + prepared_bytes_));
    }
    /// Holds a large reply back while `has_room` returns false. The executor must be woken to try again.
    using HasRoom = std::function<bool(const ClientCore& client, size_t reply_bytes)>;
    void pace_by(HasRoom has_room) { has_room_ = std::move(has_room); }
    ClientCore& client() { return *client_; }
    /// While a sink runs: the encoded trace of its command. Empty if Settings::trace asked for none.
    std::string_view trace() const { return trace_; }

    void wake() override;
    void send() override;
    void close(bool now) override;
    bool feed() override;

  private:
    struct Request {
        const CommandSpec* spec = nullptr;
        std::vector<std::string> words;
        bool transaction = false;
        std::vector<std::vector<std::string>> queue;  // of a transaction
        Settings settings;
        Sink sink;
        Preparation prepare;
    };
    struct Begun {
        Sink sink;
        RoutedTrace trace = {};
    };
    void enqueue(Request request);
    bool begin_preparation();
    void feed_unless_paused();
    void send_trace(const RoutedTrace& trace);
    bool start(const CommandSpec* spec, const std::vector<std::string_view>& words, const Settings& settings);
    void fill_queue(std::vector<std::vector<std::string>>& commands);

    WorkerCore& worker_;
    std::shared_ptr<BusExecutor*> alive_;  // for what other threads post: null inside when this is gone
    std::unique_ptr<ClientCore> client_;
    static size_t bytes_of(const Request& request);
    std::deque<Request> queue_;
    size_t waiting_bytes_ = 0;         // in it
    size_t prepared_bytes_ = 0;        // of its first request, while that is being prepared
    std::deque<Begun> sinks_;          // of commands that have begun
    std::deque<uint64_t> boundaries_;  // behind the ends of their replies
    std::string trace_;
    std::shared_ptr<void> mark_;
    size_t marked_ = 0;  // commands that it is kept for
    HasRoom has_room_;   // empty: replies are not paced
    size_t fetched_at_tick_ = 0;   // records, of the running command
    unsigned fetching_ticks_ = 0;  // of that command
};

using MakeExecutor = std::function<std::unique_ptr<BusExecutor>()>;

}  // namespace torc
