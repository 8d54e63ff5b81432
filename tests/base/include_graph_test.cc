// The rules of the source tree that no compiler checks: which folder may include which, where I/O libraries
// and fsync may appear, and how long a file may be.
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace torc {
namespace {

namespace fs = std::filesystem;

using Folders = std::set<std::string>;

/// Folder -> what it may include besides itself and the system. A folder that isn't here fails the test:
/// decide first, then add it.
const std::map<std::string, Folders> kMayInclude = {
    {"base", {}},
    {"tls", {"base"}},
    {"resp", {"base"}},
    {"client", {"base", "tls", "resp"}},
    {"types", {"base", "resp"}},
    {"rdb", {"base", "resp", "types"}},
    {"import", {"base", "tls", "resp", "client", "types", "rdb", "cluster"}},
    {"search", {"base", "resp", "types", "cluster"}},
    {"engine", {"base"}},
    {"cluster", {"base"}},
    {"consensus", {"base", "cluster"}},
    {"transaction", {"base", "types", "cluster"}},
    {"repl", {"base", "resp", "types", "engine", "cluster"}},
    {"commands", {"base", "resp", "types", "rdb", "cluster", "search"}},
    {"stats", {"base", "commands"}},
    {"health", {"base", "resp"}},
    {"http", {"base", "resp", "cluster", "commands", "health"}},
    {"sentinel", {"base", "resp", "cluster", "commands"}},
    {"bus", {"base", "cluster", "repl"}},
    {"keyspace",
     {"base", "resp", "types", "cluster", "consensus", "transaction", "search", "commands", "engine",
      "repl", "bus"}},
    {"export", {"base", "resp", "types", "rdb", "cluster", "commands", "engine", "repl", "keyspace"}},
    {"control", {"base", "cluster", "consensus", "commands", "repl", "bus", "keyspace"}},
    {"script", {"base", "resp"}},
    {"node",
     {"base", "script", "resp", "types", "rdb", "cluster", "consensus", "transaction", "commands", "engine",
      "repl", "search", "stats", "bus", "keyspace", "export", "control"}},
    {"verify", {"base", "resp"}},
    {"sim",
     {"base", "resp", "verify", "cluster", "consensus", "commands", "engine", "repl", "bus", "keyspace",
      "control", "node"}},
    {"server",
     {"base", "resp", "stats", "cluster", "commands", "http", "sentinel", "bus", "node", "rdb", "client",
      "import", "export", "tls", "control"}},
    {"tools",
     {"base", "resp", "tls", "client", "types", "engine", "cluster", "consensus", "repl", "transaction",
      "commands", "keyspace", "rdb", "import", "export", "verify", "health"}},
    {"main", {"base", "server"}},
};

/// The layers inside a folder, lowest first. A layer may include only itself and the layers before it.
/// "" stands for the files directly in the folder.
const std::map<std::string, std::vector<std::string>> kLayers = {
    {"base", {"", "bytes", "text", "hashing", "random", "io", "memory", "config"}},
    {"types", {"common", "list", "zset", "hash", "stream", "", "bloom", "json", "table", "consistency"}},
    {"search", {"vector", "text", "schema", "query", "index", "aggregate", "replies"}},
    {"engine", {"format", "table", "log", "index", "tier", "maintenance", "archive", "check", "store", ""}},
    {"cluster", {"wire", "ring", "gossip", "paxos", ""}},
    {"consensus", {"", "state", "election", "replication", "roles"}},
    {"control", {"levels", "peers", "ring", ""}},
    {"repl", {"versions", "collection", "cell", "paged", "merkle"}},
    {"keyspace", {"walks", "", "cluster_state", "cells", "entries", "workspace", "indexing"}},
    {"node",
     {"local/clients",
      "local/pubsub",
      "local/psync",
      "local/core",
      "local/dispatch",
      "local/scripting",
      "local/search",
      "local/saving",
      "peers/cell_feed",
      "peers",
      "leaderless/transfer",
      "leaderless/quorum",
      "leaderless/cleanup",
      "leaderless/repair",
      "routing",
      "linearizable/groups",
      "linearizable/state_transfer",
      "linearizable/leader",
      "linearizable/origin",
      "transactions",
      "search",
      "replica",
      ""}},
    {"tools", {"scaling", "backup", "restore", ""}},
    {"server", {"io", "bus", "clients", "sentinel", "replicaof", "migrate", ""}},
};

constexpr size_t kLongestFile = 1000;

struct SourceFile {
    std::string path;    // from the root: src/base/io/log.h
    std::string folder;  // base; "main" for src/main.cc
    std::vector<std::string> lines;
};

fs::path source_root() {
    if (const char* root = std::getenv("TORC_SOURCE_DIR")) return root;
    fs::path at = fs::current_path();
    while (!fs::exists(at / "CMakePresets.json") && at.has_relative_path()) at = at.parent_path();
    return at;
}

std::vector<SourceFile> source_files(const std::string& top) {
    std::vector<SourceFile> files;
    const fs::path root = source_root();
    for (const auto& entry : fs::recursive_directory_iterator(root / top)) {
        const std::string extension = entry.path().extension();
        if (extension != ".h" && extension != ".cc") continue;
        SourceFile file;
        file.path = entry.path().lexically_relative(root).generic_string();
        const fs::path below = entry.path().lexically_relative(root / top);
        file.folder = below.has_parent_path() ? below.begin()->string() : below.stem().string();
        std::ifstream stream(entry.path());
        for (std::string line; std::getline(stream, line);) file.lines.push_back(line);
        files.push_back(std::move(file));
    }
    return files;
}

/// "base/io/log.h" of `#include "base/io/log.h"`, else "".
std::string included(const std::string& line, char open, char close) {
    if (!line.starts_with("#include ")) return "";
    const size_t begin = line.find(open), end = line.rfind(close);
    if (begin == std::string::npos || end <= begin) return "";
    return line.substr(begin + 1, end - begin - 1);
}

TEST(IncludeGraph, TheTreeIsFound) {
    ASSERT_GT(source_files("src").size(), 50u) << source_root();
}

TEST(IncludeGraph, FoldersIncludeOnlyWhatTheyMay) {
    for (const SourceFile& file : source_files("src")) {
        const auto rule = kMayInclude.find(file.folder);
        ASSERT_NE(rule, kMayInclude.end()) << file.path << ": a new folder needs its rule here";
        for (const std::string& line : file.lines) {
            const std::string target = included(line, '"', '"');
            if (target.empty()) continue;
            const std::string folder = target.substr(0, target.find('/'));
            EXPECT_TRUE(folder == file.folder || rule->second.contains(folder))
                << file.path << " includes " << target << ": " << file.folder << " may not know " << folder;
        }
    }
}

/// The place of "node/local/core/node_core.h" among its folder's layers; their number if it is in none.
size_t layer_of(const std::vector<std::string>& layers, const fs::path& header) {
    const fs::path layer = header.parent_path().lexically_relative(*header.begin());
    return static_cast<size_t>(std::ranges::find(layers, layer == "." ? "" : layer.string()) - layers.begin());
}

TEST(IncludeGraph, LayersIncludeOnlyThoseBeforeThem) {
    for (const SourceFile& file : source_files("src")) {
        const auto layers = kLayers.find(file.folder);
        if (layers == kLayers.end()) continue;
        const size_t own = layer_of(layers->second, fs::path(file.path).lexically_relative("src"));
        ASSERT_LT(own, layers->second.size()) << file.path << ": a new subfolder needs its place in kLayers";
        for (const std::string& line : file.lines) {
            const std::string target = included(line, '"', '"');
            if (!target.starts_with(file.folder + "/")) continue;
            EXPECT_LE(layer_of(layers->second, target), own) << file.path << " includes " << target;
        }
    }
}

/// Two classes of one name link, and each then gets some of the other's functions.
TEST(IncludeGraph, NoTwoHeadersDefineAClassOfOneName) {
    std::map<std::string, std::string> defined;
    for (const SourceFile& file : source_files("src")) {
        if (!file.path.ends_with(".h")) continue;
        for (const std::string& line : file.lines) {
            size_t begin = line.starts_with("class ") ? 6 : line.starts_with("struct ") ? 7 : 0;
            if (begin == 0 || !line.ends_with("{")) continue;
            if (line.substr(begin).starts_with("alignas(")) begin = line.find(") ") + 2;
            const std::string name = line.substr(begin, line.find_first_of(" {", begin) - begin);
            if (name.contains("::")) continue;  // inside another
            const auto [first, is_new] = defined.emplace(name, file.path);
            EXPECT_TRUE(is_new) << name << " is in " << first->second << " and in " << file.path;
        }
    }
}

TEST(IncludeGraph, NoFileIncludesItselfByADetour) {
    std::map<std::string, std::vector<std::string>> edges;
    for (const SourceFile& file : source_files("src")) {
        for (const std::string& line : file.lines) {
            if (const std::string target = included(line, '"', '"'); !target.empty())
                edges[file.path].push_back("src/" + target);
        }
    }
    std::map<std::string, int> state;  // 1: on the path, 2: done
    std::vector<std::string> path;
    const std::function<void(const std::string&)> walk = [&](const std::string& file) {
        path.push_back(file);
        state[file] = 1;
        for (const std::string& next : edges[file]) {
            EXPECT_NE(state[next], 1) << file << " closes a cycle with " << next;
            if (state[next] == 0) walk(next);
        }
        state[file] = 2;
        path.pop_back();
    };
    for (const SourceFile& file : source_files("src")) {
        if (state[file.path] == 0) walk(file.path);
    }
}

TEST(IncludeGraph, SocketsAreTheShellsAlone) {
    for (const SourceFile& file : source_files("src")) {
        if (file.folder == "server") continue;
        for (const std::string& line : file.lines) {
            EXPECT_FALSE(included(line, '<', '>').starts_with("boost/asio")) << file.path;
            EXPECT_FALSE(included(line, '<', '>').starts_with("boost/beast")) << file.path;
        }
    }
}

TEST(IncludeGraph, OnePlaceSyncs) {
    for (const SourceFile& file : source_files("src")) {
        if (file.path == "src/base/io/disk_posix.cc") continue;
        for (const std::string& line : file.lines) {
            EXPECT_EQ(line.find("::fsync("), std::string::npos) << file.path;
            EXPECT_EQ(line.find("::fdatasync("), std::string::npos) << file.path;
        }
    }
}

TEST(HouseRules, FilesStayShortAndCarryNoReminders) {
    for (const std::string top : {"src", "tests", "redis-tests", "bench"}) {
        for (const SourceFile& file : source_files(top)) {
            EXPECT_LE(file.lines.size(), kLongestFile) << file.path;
            for (const std::string& line : file.lines) {
                // In two halves, or this line would be one.
                EXPECT_EQ(line.find("TO"
                                    "DO"),
                          std::string::npos)
                    << file.path << ": " << line;
                EXPECT_EQ(line.find("FIX"
                                    "ME"),
                          std::string::npos)
                    << file.path << ": " << line;
                EXPECT_EQ(line.find("GTEST_"
                                    "SKIP"),
                          std::string::npos)
                    << file.path << ": " << line;
            }
        }
    }
}

/// "Log" for the line `Result<void> Log::flush() {`, and for the definitions of Log's nested classes; else "".
std::string class_of_definition(const std::string& line) {
    const size_t open = line.find('(');
    if (open == std::string::npos || std::isalpha(static_cast<unsigned char>(line[0])) == 0) return "";
    const size_t begin = line.find_last_of(" &*", open) + 1, end = line.find("::", begin);
    const bool is_member = end < open && line.find('=') > end && std::isupper(static_cast<unsigned char>(line[begin])) != 0;
    return is_member ? line.substr(begin, end - begin) : "";
}

/// A class that outgrows its file gives up a job, with the state for it.
TEST(HouseRules, AClassHasOneSource) {
    const std::set<std::string> exceptions = {"ClientCore", "WorkerCore"};  // This list may only get shorter.
    std::map<std::string, std::set<std::string>> sources;
    for (const SourceFile& file : source_files("src")) {
        if (!file.path.ends_with(".cc")) continue;
        for (const std::string& line : file.lines) {
            if (const std::string name = class_of_definition(line); !name.empty()) sources[name].insert(file.path);
        }
    }
    ASSERT_TRUE(sources.contains("Store"));
    for (const auto& [name, paths] : sources)
        EXPECT_EQ(paths.size() > 1, exceptions.contains(name)) << name << " is in " << testing::PrintToString(paths);
}

TEST(HouseRules, EveryHeaderIsGuarded) {
    for (const SourceFile& file : source_files("src")) {
        if (!file.path.ends_with(".h")) continue;
        EXPECT_TRUE(std::ranges::find(file.lines, "#pragma once") != file.lines.end()) << file.path;
    }
}

}  // namespace
}  // namespace torc
