#include "base/config/file_paths.h"

#include <unistd.h>

#include <filesystem>

#include "base/config/config.h"

namespace torc {

std::string file_to_read(const Config& config, std::string_view directive) {
    std::string path = config.text(directive);
    if (path.empty() || ::access(path.c_str(), F_OK) == 0) return path;
    const std::filesystem::path in_dir = std::filesystem::path(config.text("dir")) / path;
    return ::access(in_dir.c_str(), F_OK) == 0 ? in_dir.string() : path;
}

std::string file_to_create(const Config& config, std::string_view directive) {
    std::string path = config.text(directive);
    if (path.empty() || ::access(path.c_str(), W_OK) == 0) return path;
    const std::filesystem::path folder = (std::filesystem::path(".") / path).parent_path();
    if (::access(folder.c_str(), W_OK | X_OK) == 0) return path;
    return std::filesystem::path(config.text("dir")) / path;
}

}  // namespace torc
