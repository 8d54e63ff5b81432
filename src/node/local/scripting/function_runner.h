// Functions on this node: the libraries, the one engine that has them, and their file.
//
// Functions and changes of libraries run one at a time, on any thread, under Store::kUndeclaredKeys. So one
// engine is enough, and all clients share a library's variables.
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

class FunctionRunner final : public Functions {
  public:
    explicit FunctionRunner(NodeCore& node);
    ~FunctionRunner() override;

    /// Loads the libraries from their file at the start.
    Result<void> open();

    Libraries libraries() const override;
    void load_pending() override;
    bool knows(std::string_view function) const override;
    void call(Call& call, const Request& request) override;
    void restore_variables() override;
    Result<std::string> load(std::string_view code, bool replace) override;
    Result<void> remove(std::string_view library) override;
    Result<void> remove_all() override;
    Result<void> restore(const std::vector<std::string>& codes, Restore policy) override;
    /// Replaces all libraries with those of the cluster. The caller holds Store::kUndeclaredKeys. Returns a
    /// message for each library that it skips because it fails to load or repeats a function's name.
    Result<std::vector<std::string>> adopt(const std::vector<std::string>& codes);

    size_t memory_bytes() const { return memory_bytes_.load(std::memory_order_relaxed); }

  private:
    /// A library and its state in the engine, which is freed with the last reference.
    struct Loaded;
    using Catalogue = std::map<std::string, std::shared_ptr<const Loaded>, std::less<>>;
    /// As in Redis, function names are case-insensitive.
    struct AnyCaseLess {
        using is_transparent = void;
        bool operator()(std::string_view a, std::string_view b) const;
    };
    /// Maps a function's name to its library and its index there.
    using FunctionIndex =
        std::map<std::string, std::pair<std::shared_ptr<const Loaded>, size_t>, AnyCaseLess>;

    FunctionEngine& engine();
    Result<std::shared_ptr<const Loaded>> compile(std::string_view code, int64_t max_ms);
    /// Adds to a catalogue that isn't in force yet.
    static Result<void> add(Catalogue& to, std::shared_ptr<const Loaded> library, bool replace);
    /// Writes the libraries to disk, and then activates them.
    Result<void> install(Catalogue libraries);
    /// Installs a client's change, and commits it for the cluster.
    Result<void> change_to(Catalogue libraries);
    void put_in_force(Catalogue libraries);

    NodeCore& node_;
    mutable std::mutex mutex_;                // for readers
    std::unique_ptr<FunctionEngine> engine_;  // created on demand; must outlive the libraries
    Catalogue libraries_;
    FunctionIndex functions_;
    std::atomic<size_t> memory_bytes_{0};
};

}  // namespace torc
