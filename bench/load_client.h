// One pipelined connection of the load generator: sends batches of GET and SET, checks every reply, and keeps
// how long each batch took. Keys and values are functions of a number, so any answer can be judged.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace bench {

struct Outcome {
    uint64_t operations = 0, errors = 0, missing = 0, wrong = 0;
    std::string first_error;
    std::vector<uint32_t> batch_us;  // the latencies
};

/// 16 bytes: "key:" and twelve digits.
std::string key_of(uint64_t number);
/// `size` bytes that begin with the key's number.
std::string value_of(uint64_t number, size_t size);

/// HSET, SADD, RPUSH and ZADD, as add_element() takes them.
bool writes_elements(std::string_view command);
/// Of these: does each one add an element, where the others change one that's there?
bool adds_elements(std::string_view command);

class LoadClient {
  public:
    LoadClient(int port, size_t value_size);
    ~LoadClient();
    LoadClient(const LoadClient&) = delete;
    LoadClient& operator=(const LoadClient&) = delete;

    int socket() const { return socket_; }
    bool idle() const { return awaited_.empty(); }

    void add_get(uint64_t number);
    void add_set(uint64_t number);
    /// Writes an element of the collection with that number. Any reply but an error will do.
    void add_element(std::string_view command, uint64_t number, uint64_t element);
    /// Any reply but an error will do. It must not be an array.
    void add_command(std::span<const std::string> words);
    /// Sends what was added, as one batch.
    void send(Outcome& outcome) { send_due(std::chrono::steady_clock::now(), outcome); }
    /// Likewise, but the batch's latency counts from `due`. Earlier batches may still be unanswered.
    void send_due(std::chrono::steady_clock::time_point due, Outcome& outcome);
    /// Reads what is there and checks it.
    void receive(Outcome& outcome);

  private:
    struct Awaited {
        bool get;
        uint64_t number;
        std::optional<std::chrono::steady_clock::time_point> due = {};  // of the batch that it ends
    };

    void add_word(std::string_view word);
    bool take_reply(Outcome& outcome);
    void check(const Awaited& awaited, char type, bool null, std::string_view body, Outcome& outcome) const;

    int socket_;
    size_t value_size_;
    uint64_t written_ = 0;  // elements: no two writes are of the same value
    std::string output_, input_;
    size_t taken_ = 0;  // bytes of input_ already judged
    std::deque<Awaited> awaited_;
};

}  // namespace bench
