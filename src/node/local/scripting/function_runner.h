// Functions on this node: the libraries, the one engine that has them, and their file.
//
// Functions run one at a time (Store::kUndeclaredKeys), on any thread, and changes of libraries wait for the
// same lock: so one engine does for all, and a library's variables are the same for everybody.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "commands/functions.h"

namespace torc {

class FunctionEngine;
struct NodeCore;
struct RegisteredFunction;

class FunctionRunner final : public Functions {
  public:
    explicit FunctionRunner(NodeCore& node);
    ~FunctionRunner() override;

    /// At the start: the libraries of the file.
    Result<void> open();

    Libraries libraries() const override;
    bool knows(std::string_view function) const override;
    void call(Call& call, const Request& request) override;
    Result<std::string> load(std::string_view code, bool replace) override;
    Result<void> remove(std::string_view library) override;
    Result<void> remove_all() override;
    Result<void> restore(const std::vector<std::string>& codes, Restore policy) override;
    /// What a cluster's nodes agree on, in the place of all that is here; store's lock kUndeclaredKeys held.
    /// A library that can't be loaded, or has a function of one before it, is left out: the messages say
    /// which.
    Result<std::vector<std::string>> adopt(const std::vector<std::string>& codes);

    size_t memory_bytes() const { return memory_bytes_.load(std::memory_order_relaxed); }

  private:
    /// A library with what the engine has of it, which goes with the last copy.
    struct Loaded;
    using Catalogue = std::map<std::string, std::shared_ptr<const Loaded>, std::less<>>;
    /// As in Redis, functions are called by their names in any case.
    struct AnyCaseLess {
        using is_transparent = void;
        bool operator()(std::string_view a, std::string_view b) const;
    };
    /// A function's library, and which of its functions.
    using FunctionIndex =
        std::map<std::string, std::pair<std::shared_ptr<const Loaded>, size_t>, AnyCaseLess>;

    FunctionEngine& engine();
    Result<std::shared_ptr<const Loaded>> compile(std::string_view code, int64_t most_ms);
    /// Adds to a catalogue that isn't in force yet.
    static Result<void> add(Catalogue& to, std::shared_ptr<const Loaded> library, bool replace);
    /// On the disk first, and then in force.
    Result<void> install(Catalogue libraries);
    /// Installs a client's change, and commits it for the cluster.
    Result<void> change_to(Catalogue libraries);
    void put_in_force(Catalogue libraries);

    NodeCore& node_;
    mutable std::mutex mutex_;  // for those who only look
    std::unique_ptr<FunctionEngine>
        engine_;  // from the first library on; after it the libraries, which give back to it
    Catalogue libraries_;
    FunctionIndex functions_;
    std::atomic<size_t> memory_bytes_{0};
};

}  // namespace torc
