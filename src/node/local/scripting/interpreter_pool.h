// An interpreter for each I/O thread that has run a script. Any thread.
//
// A thread borrows its interpreter for one command. In between the pool owns it, so that SCRIPT FLUSH can
// free the interpreters of all threads before it replies, also those of idle threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace torc {

class Interpreter;
class ScriptCache;

class InterpreterPool {
    struct Slot;

  public:
    /// `memory_limit` gives the bytes that a new interpreter may hold.
    InterpreterPool(const ScriptCache& cache, std::function<size_t()> memory_limit);
    ~InterpreterPool();

    /// The interpreter of a thread, for as long as this object lives. It has forgotten the scripts that the
    /// cache had evicted when the lease began.
    class Lease {
      public:
        Lease(InterpreterPool& pool, unsigned thread);
        ~Lease();
        Lease(const Lease&) = delete;
        Lease& operator=(const Lease&) = delete;

        Interpreter& interpreter();

      private:
        InterpreterPool& pool_;
        const unsigned thread_;
        uint64_t generation_ = 0;
        std::unique_ptr<Slot> slot_;
    };

    /// Frees all interpreters. One that is on lease is freed when the lease ends.
    void clear();
    /// The bytes of all interpreters, each as of the end of its last lease.
    size_t used_bytes() const;

  private:
    void forget_evicted(Slot& slot) const;

    const ScriptCache& cache_;
    const std::function<size_t()> memory_limit_;
    mutable std::mutex mutex_;
    std::vector<std::unique_ptr<Slot>> idle_;  // by thread
    uint64_t generation_ = 0;                  // calls of clear()
    size_t used_bytes_ = 0;
};

}  // namespace torc
