#include "base/memory/machine_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>

namespace torc {
namespace {

bool lists_controller(const std::string& list, std::string_view controller) {
    return ("," + list + ",").contains("," + std::string(controller) + ",");
}

/// The process' group, from lines of `number:controllers:path`. No controller: in the hierarchy of v2.
std::optional<std::string> own_cgroup(const std::string& proc_self, std::string_view controller) {
    std::ifstream file(proc_self + "/cgroup");
    for (std::string number, controllers, path;
         std::getline(file, number, ':') && std::getline(file, controllers, ':') && std::getline(file, path);)
        if (lists_controller(controllers, controller)) return path;
    return std::nullopt;
}

/// mountinfo writes blanks and backslashes in paths as a backslash and three octal digits.
std::string unescaped_mount_path(const std::string& text) {
    std::string path;
    for (size_t i = 0; i < text.size(); ++i) {
        unsigned code = 0;
        const char* const digits = text.data() + i + 1;
        const bool is_escape = text[i] == '\\' && i + 3 < text.size() &&
                               std::from_chars(digits, digits + 3, code, 8).ptr == digits + 3;
        path += is_escape ? static_cast<char>(code) : text[i];
        if (is_escape) i += 3;
    }
    return path;
}

struct CgroupMount {
    std::string root;  // the group that is seen at `folder`
    std::string folder;
};

/// From lines of `id parent device root folder options... - type source options`.
std::vector<CgroupMount> cgroup_mounts(const std::string& proc_self, std::string_view controller) {
    std::vector<CgroupMount> mounts;
    std::ifstream file(proc_self + "/mountinfo");
    for (std::string line; std::getline(file, line);) {
        const size_t dash = line.find(" - ");
        if (dash == std::string::npos) continue;
        std::string skipped, root, folder, type, options;
        std::istringstream(line) >> skipped >> skipped >> skipped >> root >> folder;
        std::istringstream(line.substr(dash + 3)) >> type >> skipped >> options;
        if (controller.empty() ? type == "cgroup2"
                               : type == "cgroup" && lists_controller(options, controller))
            mounts.push_back({unescaped_mount_path(root), unescaped_mount_path(folder)});
    }
    return mounts;
}

std::vector<std::string> cgroup_folders(const std::string& proc_self, std::string_view controller) {
    std::vector<std::string> folders;
    const auto group = own_cgroup(proc_self, controller);
    // A group outside of the process' cgroup namespace can't be reached through its mounts.
    if (!group || (*group + "/").starts_with("/../")) return folders;
    for (const CgroupMount& mount : cgroup_mounts(proc_self, controller)) {
        const std::string root = mount.root == "/" ? "" : mount.root;
        if (!(*group + "/").starts_with(root + "/")) continue;
        for (std::string below = group->substr(root.size()); below.size() > 1; below.erase(below.rfind('/')))
            folders.push_back(mount.folder + below);
        folders.push_back(mount.folder);
    }
    return folders;
}

/// The first two words of a file as numbers; 0 for what is no positive number, such as `max` and -1.
std::array<uint64_t, 2> limit_numbers(const std::string& path) {
    std::array<uint64_t, 2> numbers = {};
    std::ifstream file(path);
    for (uint64_t& number : numbers) {
        std::string word;
        file >> word;
        const char* const end = word.data() + word.size();
        if (std::from_chars(word.data(), end, number).ptr != end) number = 0;
    }
    return numbers;
}

/// The limit of a group in v1, which includes those of ancestors that a container can't see. 0: unknown.
uint64_t hierarchical_memory_limit(const std::string& folder) {
    std::ifstream file(folder + "/memory.stat");
    std::string name;
    for (uint64_t number = 0; file >> name >> number;)
        if (name == "hierarchical_memory_limit") return number;
    return 0;
}

/// A `limit` of 0 is none.
void tighten_limit(std::optional<uint64_t>& lowest, uint64_t limit) {
    if (limit != 0) lowest = std::min(lowest.value_or(limit), limit);
}

uint64_t processors_of_quota(uint64_t quota_us, uint64_t period_us) {
    return quota_us == 0 || period_us == 0 ? 0 : (quota_us - 1) / period_us + 1;
}

uint64_t processors_in_affinity() {
    std::array<cpu_set_t, 8> sets = {};  // Linux supports up to 8192 processors
    if (sched_getaffinity(0, sizeof sets, sets.data()) != 0) return std::thread::hardware_concurrency();
    return static_cast<uint64_t>(CPU_COUNT_S(sizeof sets, sets.data()));
}

const CgroupLimits& own_cgroup_limits() {
    static const CgroupLimits limits("/proc/self");
    return limits;
}

}  // namespace

CgroupLimits::CgroupLimits(const std::string& proc_self)
    : v2_(cgroup_folders(proc_self, "")),
      v1_cpu_(cgroup_folders(proc_self, "cpu")),
      v1_memory_(cgroup_folders(proc_self, "memory")) {}

std::optional<uint64_t> CgroupLimits::processors() const {
    std::optional<uint64_t> lowest;
    for (const std::string& folder : v2_) {
        const auto [quota_us, period_us] = limit_numbers(folder + "/cpu.max");
        tighten_limit(lowest, processors_of_quota(quota_us, period_us));
    }
    for (const std::string& folder : v1_cpu_)
        tighten_limit(lowest, processors_of_quota(limit_numbers(folder + "/cpu.cfs_quota_us")[0],
                                                  limit_numbers(folder + "/cpu.cfs_period_us")[0]));
    return lowest;
}

std::optional<uint64_t> CgroupLimits::memory_bytes() const {
    constexpr uint64_t kUnlimitedInV1 = 1ULL << 62;  // or more: 2^63 less a page
    std::optional<uint64_t> lowest;
    // Above memory.high the kernel throttles the process, so that memory is of no use either.
    for (const std::string& folder : v2_)
        for (const char* name : {"/memory.max", "/memory.high"})
            tighten_limit(lowest, limit_numbers(folder + name)[0]);
    for (const std::string& folder : v1_memory_)
        for (const uint64_t bytes :
             {limit_numbers(folder + "/memory.limit_in_bytes")[0], hierarchical_memory_limit(folder)})
            if (bytes < kUnlimitedInV1) tighten_limit(lowest, bytes);
    return lowest;
}

uint64_t usable_processors() {
    const uint64_t allowed = std::max<uint64_t>(processors_in_affinity(), 1);
    return std::min(allowed, own_cgroup_limits().processors().value_or(allowed));
}

uint64_t usable_memory_bytes() {
    const uint64_t machine =
        static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    return std::min(machine, own_cgroup_limits().memory_bytes().value_or(machine));
}

}  // namespace torc
