// The problems that the checks find in a server or cluster.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

enum class Severity : uint8_t {
    critical,   // data or service is lost now, or would be with the next failure
    unchecked,  // the doctor couldn't look
    warning,
};
inline constexpr std::array<std::string_view, 3> kSeverityNames = {"critical", "unchecked", "warning"};

enum class HealthCheck : uint8_t {
    copies,
    consistency,
    members,
    seeds,
    placement,
    colocation,
    versions,
    settings,
    clocks,
    disk,
    damage,
    left_out,
    persistence,
    memory,
    clients,
    password,
    backup,
    certificates
};
/// Scripts rely on these names.
inline constexpr std::array<std::string_view, 18> kHealthCheckNames = {
    "copies",      "consistency", "members", "seeds",    "placement", "colocation",
    "versions",    "settings",    "clocks",  "disk",     "damage",    "import",
    "persistence", "memory",      "clients", "password", "backup",    "certificates"};

struct HealthFinding {
    Severity severity = Severity::warning;
    HealthCheck check = HealthCheck::copies;
    std::string problem, remedy;          // whole sentences of printable text
    std::vector<std::string> nodes = {};  // addresses; none for a single server or the whole cluster
};

class HealthFindings {
  public:
    /// Merges equal problems of several nodes into one finding.
    void add(Severity severity, HealthCheck check, std::string problem, std::string remedy,
             const std::string& address = "");
    /// Returns them with the most severe first.
    std::vector<HealthFinding> sorted() const;

  private:
    std::vector<HealthFinding> all_;
};

}  // namespace torc
