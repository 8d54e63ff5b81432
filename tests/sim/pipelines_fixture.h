// A simulated cluster whose clients send pipelines, and look at each reply.
#pragma once

#include <fmt/format.h>

#include "tests/sim/leader_clients_fixture.h"

namespace torc {

class PipelinesFixture : public LeaderClientsFixture {
  protected:
    using Lines = std::vector<std::string>;

    PipelinesFixture(unsigned nodes, Lines founder_directives = {})
        : LeaderClientsFixture(options_of(std::move(founder_directives)), nodes) {}

    /// Sends the commands on a new connection, and a PING behind them.
    Connection begin(unsigned machine, Lines lines) {
        const Connection connection = connect(machine);
        lines.emplace_back("PING");
        write(connection, lines);
        return connection;
    }
    /// Waits for that PING's reply, and returns those before it. None may be an array, or have a line break.
    Lines replies_of(const Connection& connection) {
        const std::string& all = *connection.received;
        for (int64_t us = 0; us < 30 * kS && !all.ends_with("+PONG\r\n"); us += kMs) cluster_.run_for(kMs);
        EXPECT_THAT(all, testing::EndsWith("+PONG\r\n"));
        Lines replies;
        for (size_t at = 0, end = 0; (end = all.find("\r\n", at)) != std::string::npos; at = end + 2)
            if (all[at] != '$' || all[at + 1] == '-') replies.push_back(all.substr(at, end - at));
        if (!replies.empty()) replies.pop_back();
        return replies;
    }
    Lines pipeline(unsigned machine, Lines lines) { return replies_of(begin(machine, std::move(lines))); }
    /// Sends a command that blocks or subscribes.
    Connection listen(unsigned machine, const std::string& line) {
        const Connection connection = connect(machine);
        write(connection, {line});
        cluster_.run_for(100 * kMs);
        connection.received->clear();
        return connection;
    }
    bool receives(const Connection& connection, const std::string& text) {
        return run_until(5 * kS, [&] { return connection.received->contains(text); });
    }
    void delay_all_links(int64_t us) {
        for (unsigned from = 0; from < cluster_.size(); ++from)
            for (unsigned to = 0; to < cluster_.size(); ++to) cluster_.net.set_clog(from, to, us);
    }

  private:
    static SimCluster::Options options_of(Lines founder_directives) {
        SimCluster::Options options = all_keys_linearizable();
        options.founder_directives = std::move(founder_directives);
        options.varies_paging = false;
        options.is_provisional = true;
        return options;
    }
};

}  // namespace torc
