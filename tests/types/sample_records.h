// Records of collections in each of their layouts, for tests.
#pragma once

#include <limits>
#include <string>
#include <vector>

#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/list/list_value.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_value.h"
#include "types/zset/zset_value.h"

namespace torc {

struct SampleRecord {
    std::string name;
    ValueType type;
    std::string record;
};

inline StreamValue sample_stream() {
    StreamValue stream;
    const std::vector<std::string_view> pair = {"field", "value"}, two = {"a", "1", "b", "2"}, none = {};
    stream.append({1, 0}, pair);
    stream.append({1, 1}, pair);
    stream.append({5, 0}, two);
    stream.append({7, 3}, none);
    stream.erase({1, 1});
    StreamGroup workers("workers");
    workers.last_id = {5, 0};
    StreamConsumer one = workers.consumer("one").consumer;
    one.seen_ms = 12;
    workers.set_times(one);
    workers.give({.id = {5, 0}, .consumer = one.number});
    stream.groups().put(workers);
    return stream;
}

inline std::vector<SampleRecord> sample_records() {
    std::vector<SampleRecord> samples;
    const auto add = [&](std::string name, ValueType type, std::string_view record) {
        samples.push_back({std::move(name), type, std::string(record)});
    };
    const std::string longer(300, 'x');
    constexpr uint64_t kAny = std::numeric_limits<uint64_t>::max();

    HashValue hash({});
    hash.put("name", "value");
    hash.put("", longer);
    add("hash", ValueType::hash, hash.bytes());
    hash.put("soon", "gone", 5000);
    hash.outgrow();
    add("hash with an expiry", ValueType::hash, hash.bytes());

    for (const int64_t widest : {int64_t{7}, int64_t{1} << 20, int64_t{1} << 40}) {
        SetValue integers;
        for (const int64_t integer : {widest, int64_t{-3}, int64_t{2}})
            integers.add(std::to_string(integer), {kAny, kAny, kAny});
        add("set of integers to " + std::to_string(widest), ValueType::set, integers.bytes());
    }
    SetValue set;
    for (const std::string_view member :
         {std::string_view("b"), std::string_view("a"), std::string_view(longer)})
        set.add(member, {kAny, kAny, kAny});
    set.outgrow();
    add("set", ValueType::set, set.bytes());

    for (const double last : {3.0, 1e6, 0.5}) {
        ZsetValue zset;
        zset.put("b", 1);
        zset.put("a", 1);
        zset.put("c", last);
        if (last == 0.5) zset.note_compact_limits(0, 0);
        add("sorted set up to " + std::to_string(last), ValueType::zset, zset.bytes());
    }

    ListValue list;
    for (const std::string_view element :
         {std::string_view("one"), std::string_view(), std::string_view(longer)})
        list.push_back(element);
    list.set_large(true);
    add("list", ValueType::list, list.bytes());

    StreamValue stream = sample_stream();
    add("stream", ValueType::stream, stream.bytes());
    return samples;
}

}  // namespace torc
