// HTTP requests and responses as values. src/server moves the bytes and runs the commands.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace torc {

struct HttpRequest {
    std::string method;         // "GET"; HEAD comes as GET, its body is left out by the server
    std::string target;         // "/metrics?x=1", as it was sent
    std::string host;           // this and the next three are headers; empty if absent
    std::string origin;         // the page that sends it
    std::string authorization;  // "Basic ..."
    std::string token;          // X-Torc-Token
    std::string body;
};

struct HttpResponse {
    unsigned status = 200;
    std::string type = "text/plain; charset=utf-8";
    std::string body;
    std::vector<std::pair<std::string, std::string>> headers;  // beyond Content-Type and -Length
};

struct HttpCommands;
using HttpOutcome = std::variant<HttpResponse, HttpCommands>;

/// Commands that a response needs. They run on a client connection of their own. `finish` gets their RESP3
/// replies, and may ask for more commands.
struct HttpCommands {
    std::vector<std::vector<std::string>> commands;
    std::function<HttpOutcome(const std::vector<std::string>& replies)> finish;
};

/// Makes a response with one line of text.
inline HttpResponse plain_answer(unsigned status, std::string line) {
    HttpResponse response;
    response.status = status;
    response.body = std::move(line) + "\n";
    return response;
}

}  // namespace torc
