// The command line of redis-tests.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

namespace redis_tests {

struct Options {
    std::string reference = "redis-server";
    std::string server;  // the program under test
    std::vector<std::string> server_arguments;
    std::vector<std::string> case_paths;  // files, or folders with *.txt
    std::string differences;              // "" for none
    std::vector<std::string> skip;        // files of names
    std::string not_yet;                  // an error that says so; "" for none
    int peers = 0;                        // further nodes of the tested server's cluster
    std::vector<std::string> only;        // play only cases whose name contains one of these
    std::chrono::milliseconds timeout{5000};

    bool random = false;
    bool hardship = false;
    bool tables = false;
    uint64_t seed = 1;
    int count = 1000;  // sequences
    int length = 40;   // commands in each
    bool help = false;
};

extern const char* const kUsage;

std::expected<Options, std::string> parse_options(const std::vector<std::string>& arguments);

}  // namespace redis_tests
