#include "cluster/wire/bus_features.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

namespace torc {
namespace {

/// The lines of a file of the source tree that begin with `prefix`, without it.
std::vector<std::string> lines_after(const std::string& prefix, const std::string& path) {
    const char* const root = std::getenv("TORC_SOURCE_DIR");
    std::ifstream file(std::string(root == nullptr ? "." : root) + "/" + path);
    std::vector<std::string> lines;
    for (std::string line; std::getline(file, line);)
        if (line.starts_with(prefix)) lines.push_back(line.substr(prefix.size()));
    return lines;
}

TEST(BusFeatures, TheManualHasTheSameTable) {
    const auto features = lines_after("    k", "src/cluster/wire/bus_features.h");
    const auto rows = lines_after("| `k", "docs/internals/bus-protocol.md");
    ASSERT_FALSE(features.empty()) << "run from the top of the source, or with TORC_SOURCE_DIR";
    ASSERT_EQ(rows.size(), features.size());
    for (size_t i = 0; i < features.size(); ++i) {
        const std::string& line = features[i];  // Name = 6,  // meaning
        const std::string name = line.substr(0, line.find(' ')), meaning = line.substr(line.find("// ") + 3);
        const int version = std::stoi(line.substr(line.find('=') + 1));
        EXPECT_THAT(rows[i],
                    ::testing::StartsWith(name + "` | " + std::to_string(version) + " | " + meaning + " |"));
        EXPECT_GT(version, kBusVersionMin) << name << " needs no row, because every peer has it";
        EXPECT_LE(version, kBusVersionMax) << name;
    }
}

}  // namespace
}  // namespace torc
