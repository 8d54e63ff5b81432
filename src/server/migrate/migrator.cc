#include "server/migrate/migrator.h"

#include <fmt/format.h>

#include <new>
#include <system_error>
#include <utility>

#include "node/local/core/node_core.h"
#include "node/local/dispatch/migration.h"
#include "server/clients/own_connection.h"
#include "server/io/thread_name.h"
#include "server/migrate/index_remover.h"
#include "server/migrate/key_mover.h"

namespace torc {

static std::string run_search_command(CommandPipe& own, const MigrationJob::Move& move, bool is_resp3) {
    const CommandPipe::Words words(move.search_words.begin(), move.search_words.end());
    const auto query = [&](const std::string& /*greeting*/) { return own.ask(words); };
    const Result<std::string> reply = move.deletes_documents
                                          ? drop_index_with_documents(own, words[0], words[1])
                                          : own.ask({"HELLO", is_resp3 ? "3" : "2"}).and_then(query);
    return reply ? *reply : fmt::format("-IOERR {}\r\n", reply.error().message);
}

Migrator::Migrator(NodeCore& node, EventLoop& loop, TargetPool::Tls tls)
    : node_(node), loop_(loop), targets_(*node.view, std::move(tls), stop_, node.migrate_sockets) {}

void Migrator::start(std::shared_ptr<MigrationJob> job) {
    const std::lock_guard guard(mutex_);
    if (is_stopping_) return;
    jobs_.push_back(std::move(job));
    try {
        if (jobs_.size() > idle_threads_ && threads_.size() < kMaxThreads)
            threads_.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
        if (!threads_.empty()) return;  // one of those will take the job
        for (MigrationJob::Move& move : jobs_.back()->moves)
            if (move.reply.empty()) move.reply = "-OOM the server can't start a thread for MIGRATE\r\n";
        jobs_.back()->finish();
        jobs_.pop_back();
    }
    wanted_.notify_one();
}

void Migrator::stop() {
    std::vector<std::thread> running;
    {
        const std::lock_guard guard(mutex_);
        is_stopping_ = true;
        running.swap(threads_);
    }
    stop_.ring();
    wanted_.notify_all();
    for (std::thread& thread : running) thread.join();
}

void Migrator::work() {
    name_this_thread("torc-migrate");
    while (const std::shared_ptr<MigrationJob> job = next_job()) {
        run(*job);
        job->finish();
    }
}

std::shared_ptr<MigrationJob> Migrator::next_job() {
    std::unique_lock guard(mutex_);
    ++idle_threads_;
    for (targets_.close_unused(); jobs_.empty() && !is_stopping_; targets_.close_unused())
        wanted_.wait_for(guard, std::chrono::seconds(1));
    --idle_threads_;
    if (is_stopping_) return nullptr;
    std::shared_ptr<MigrationJob> job = std::move(jobs_.front());
    jobs_.pop_front();
    return job;
}

void Migrator::run(MigrationJob& job) {
    for (MigrationJob::Move& move : job.moves) {
        if (!move.reply.empty()) continue;
        auto socket = connect_inside(loop_, "migrate:0");
        if (!socket) {
            move.reply = fmt::format("-IOERR {}\r\n", socket.error().message);
            continue;
        }
        socket->set_alarm(stop_);
        CommandPipe own(std::move(*socket));
        const KeyMover::Source source{own, move.db, job.write_level, node_.cluster != nullptr};
        try {
            move.reply = move.search_words.empty() ? KeyMover(move.request, source, targets_).run()
                                                   : run_search_command(own, move, job.is_resp3);
        } catch (const std::bad_alloc&) {
            move.reply = "-OOM MIGRATE ran out of memory. Each key is here, on the target, or on both\r\n";
        }
    }
}

}  // namespace torc
