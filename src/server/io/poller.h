// The client sockets and bus links of one event loop. They are in an epoll set of their own, because Asio
// would read and write each socket with a system call of its own.
//
//   poll()    notes which sockets are ready, and can sleep until one is; it calls no user
//   serve()   reads from the ready sockets together, then tells their users one by one
//   flush()   sends for all sockets that have asked, together
//
// A socket is read only when epoll has reported it or the last read filled its buffer, so a request costs no
// read that finds nothing. A user may call poll(), serve() and flush() from within a call of serve(); the
// inner serve() goes on with the sockets that the outer one has read.
//
// Thread rule: the loop's thread, except Poller::wake() and watch_shared().
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <deque>
#include <span>
#include <string_view>
#include <vector>

#include "base/io/owned_fd.h"
#include "server/io/socket_batch.h"

namespace torc {

class Poller;

/// Results are bytes, or a negative errno. Each call answers one request to the PolledSocket.
class SocketUser {
  public:
    /// Shows the bytes of the next on_read(), if other sockets were read at the same time. All their users
    /// get this call before the first gets on_read(), so that their cache misses can overlap.
    virtual void preview(std::string_view /*bytes*/) {}
    /// 0: the peer sends no more.
    virtual void on_read(ssize_t result) = 0;
    virtual void on_readable() = 0;
    virtual void on_writable() = 0;
    /// The bytes for send_soon(). They must stay in place until on_sent().
    virtual std::string_view bytes_to_send() = 0;
    /// A socket that is full has taken 0 bytes.
    virtual void on_sent(ssize_t result, size_t offered) = 0;

  protected:
    ~SocketUser() = default;
};

/// A connected stream socket. Its poller must outlive it. After close() its user is not called any more.
class PolledSocket {
  public:
    PolledSocket(Poller& poller, int fd, SocketUser& user) : poller_(poller), user_(user), fd_(fd) {}
    ~PolledSocket() { close(); }
    PolledSocket(const PolledSocket&) = delete;
    PolledSocket& operator=(const PolledSocket&) = delete;

    /// Call this first. False: the kernel has no room to watch the socket.
    bool watch();
    void close();
    int fd() const { return fd_; }
    /// The socket is then read in each serve() that finds it ready, however many others are waiting.
    void serve_first() { is_served_first_ = true; }

    /// One read() or await_readable() at a time. `into` must stay in place until on_read().
    void read(std::span<char> into);
    void await_readable();
    /// Doesn't wait: the result may be -EAGAIN.
    ssize_t read_now(std::span<char> into);
    void await_writable();
    /// With the next flush(). Several calls become one.
    void send_soon();

  private:
    friend class Poller;
    enum class Interest : uint8_t { none, read, readable };

    bool set_events(int operation, bool with_writable);
    void note_events(uint32_t events);
    void note_read(ssize_t result, size_t offered);
    void enqueue_if_due();

    Poller& poller_;
    SocketUser& user_;
    int fd_;
    std::span<char> into_;
    Interest interest_ = Interest::none;
    bool may_read_ = false;
    bool short_read_proves_nothing_ = false;  // the end of the input or urgent data may lie behind it
    bool awaits_writable_ = false;
    bool watches_writable_ = false;
    bool may_write_ = false;  // and it was awaited
    bool is_served_first_ = false;
    bool is_due_ = false;     // in Poller::due_
    bool is_sender_ = false;  // in Poller::senders_
};

/// A listening socket that several pollers watch. One of them calls it when new connections have come.
class SharedSocket {
  public:
    virtual void on_connections() = 0;

  protected:
    ~SharedSocket() = default;
};

class Poller {
  public:
    /// Throws std::system_error if the process is out of descriptors.
    Poller();

    SocketBatch& batch() { return batch_; }
    /// Readable when poll() would find something.
    int fd() const { return epoll_.get(); }

    /// Returns when a socket is ready, wake() was called, a signal came, or the time is over.
    void poll(int timeout_ms = 0);
    /// Ends the sleep of the current poll(), or else of the next one. Any thread.
    void wake() const;
    /// Watches `fd` until it is closed. `socket` must outlive the last serve(). False: the kernel has no room
    /// for that. Any thread.
    bool watch_shared(int fd, SharedSocket& socket) const;
    void serve();
    void flush();
    /// Some sockets are left for serve() or flush(), whatever poll() finds.
    bool has_work() const { return !due_.empty() || !senders_.empty() || !shared_due_.empty(); }

  private:
    friend class PolledSocket;
    /// A call that a user is owed. The socket is null if it was closed meanwhile.
    struct Notice {
        enum class Kind : uint8_t { read, readable, writable };
        PolledSocket* socket;
        Kind kind;
        ssize_t result = 0;
    };

    void read_some(size_t sockets);
    void deliver();
    void send_some(size_t begin, size_t end);
    void forget(PolledSocket& socket);

    OwnedFd epoll_;
    OwnedFd wake_event_;  // an eventfd in the epoll set, without a socket
    SocketBatch batch_;
    std::deque<PolledSocket*> due_;  // they have what they wait for
    std::vector<SharedSocket*> shared_due_;
    std::vector<Notice> notices_;
    size_t next_notice_ = 0;
    std::vector<PolledSocket*> senders_;  // null: closed meanwhile
};

}  // namespace torc
