// An interpreter with a small memory limit, and a host that answers from a list.
#pragma once

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "base/hashing/sha.h"
#include "script/interpreter.h"

namespace torc {

/// Records commands and answers each with the next reply.
class FakeHost final : public ScriptHost {
  public:
    std::vector<std::string> commands, replies;
    int looks_until_killed = -1;

    void run_command(std::span<const std::string_view> words, int, Buffer& reply) override {
        std::string line;
        for (const std::string_view word : words) line += (line.empty() ? "" : " ") + std::string(word);
        commands.push_back(line);
        reply.append(replies.empty() ? "+OK\r\n" : replies.front());
        if (!replies.empty()) replies.erase(replies.begin());
    }
    std::optional<bool> may_run(std::span<const std::string_view> words) override {
        if (words[0] == "nosuch") return std::nullopt;
        return words[0] != "forbidden";
    }
    const char* look_around() override {
        if (looks_until_killed > 0) --looks_until_killed;
        return looks_until_killed == 0 ? "ERR killed" : nullptr;
    }
    void log(int, std::string_view text) override { commands.push_back("log: " + std::string(text)); }
};

class InterpreterTest : public ::testing::Test {
  protected:
    /// The script's reply.
    std::string run(std::string_view source, std::vector<std::string_view> keys = {},
                    std::vector<std::string_view> arguments = {}) {
        const std::string name = sha1_hex(source);
        if (const auto why = interpreter.load(name, source)) return "can't: " + *why;
        Buffer out;
        ReplyWriter reply(out);
        const ReplyBound bound(reply, reply_bound);
        interpreter.run(name, keys, arguments, host, reply);
        return reply.overflowed() ? "overflow" : std::string(out.view());
    }

    /// The content of the reply, which is one string.
    std::string text_of(std::string_view source, std::vector<std::string_view> arguments = {}) {
        std::string reply = run(source, {}, std::move(arguments));
        if (!reply.starts_with('$')) return reply;
        const size_t start = reply.find('\n') + 1;
        return reply.substr(start, reply.size() - start - 2);
    }

    FakeHost host;
    static constexpr size_t kLimitBytes = 4 << 20;
    size_t reply_bound = kLimitBytes;
    Interpreter interpreter{kLimitBytes};
};

}  // namespace torc
