#include "commands/keys/collection_payload.h"

#include <deque>

#include "base/config/config.h"
#include "commands/collection_limit.h"
#include "commands/hash/hash_access.h"
#include "commands/large_values.h"
#include "commands/list/list_argument.h"
#include "commands/module_values.h"
#include "commands/node_view.h"
#include "commands/set/set_access.h"
#include "commands/stream/stream_argument.h"
#include "commands/zset/stored_zset.h"
#include "rdb/module_payload.h"
#include "rdb/paged_payload.h"
#include "rdb/stream_payload.h"

namespace torc {
namespace {

/// `members` keeps the digits of integers.
void view_set(const Value& value, PageSet* pages, std::deque<std::string>& members, CollectionView& view) {
    SetValue set(value.bytes, pages);
    view.compact = !set.outgrown();
    set.walk([&](std::string_view member) { view.elements.push_back(members.emplace_back(member)); });
}

void view_hash(const Value& value, PageSet* pages, int64_t now_ms, CollectionView& view) {
    const HashValue hash(value.bytes, now_ms, pages);
    view.compact = !hash.outgrown();
    bool expires = false;
    hash.walk([&](const HashField& field) {
        view.elements.push_back(field.name);
        view.elements.push_back(field.value);
        view.fields_expire_at.push_back(field.expire_at_ms);
        expires |= field.expire_at_ms != kNoExpiry;
    });
    if (!expires) view.fields_expire_at.clear();
}

bool put_fields(Call& call, std::string_view key, const RestoredValue& value, int64_t expire_at_ms) {
    HashValue hash({}, call.expiry_now_ms);
    for (size_t i = 0; i + 1 < value.elements.size(); i += 2) {
        const int64_t at_ms = value.fields_expire_at.empty() ? kNoExpiry : value.fields_expire_at[i / 2];
        if (at_ms == kNoExpiry || at_ms > call.expiry_now_ms)
            put_field(call, hash, value.elements[i], value.elements[i + 1], at_ms);
    }
    return store_hash(call, key, hash, expire_at_ms);
}

bool put_members(Call& call, std::string_view key, const RestoredValue& value, int64_t expire_at_ms) {
    const SetLimits limits = set_limits(call);
    SetValue set;
    for (const std::string& member : value.elements) set.add(member, limits);
    return store_set(call, key, set, expire_at_ms);
}

}  // namespace

std::string dump_value(const Value& value, PageSet* pages, int64_t now_ms, bool compress) {
    if (value.type == ValueType::string) return dump_string(value.bytes, compress);
    if (is_module_type(value.type)) return dump_module_value(value.bytes, compress, pages);
    if (value.type == kLargeString) return dump_paged_string(*pages, value.bytes, compress);
    if (value.type == ValueType::stream)
        return dump_stream_with_extras(StreamValue(value.bytes, pages), compress);
    CollectionView view;
    std::deque<std::string> members;
    view.type = value.type;
    if (value.type == ValueType::hash) view_hash(value, pages, now_ms, view);
    if (value.type == ValueType::set) view_set(value, pages, members, view);
    if (value.type == ValueType::list) {
        const ListValue list(value.bytes, pages);
        view.compact = !list.is_large();
        for (ListCursor cursor = list.from(0); !cursor.at_end(); cursor.next())
            view.elements.push_back(cursor.views_value() ? cursor.element()
                                                         : members.emplace_back(cursor.element()));
    } else if (value.type == ValueType::zset) {
        const ZsetValue zset(value.bytes, pages);
        view.compact = !zset.outgrown();
        zset.walk(0, zset.size(), false, [&view](std::string_view member, double score) {
            view.elements.push_back(member);
            view.scores.push_back(score);
        });
    }
    return dump_collection(view, compress);
}

std::string dump_key(Call& call, std::string_view key, const Value& value) {
    const bool compress = call.node.config().text("rdbcompression") != "no";
    PageSet* const pages = named_pages(call.keys, key, value.bytes);
    return dump_value(value, pages, call.now_ms, compress);
}

bool put_collection(Call& call, std::string_view key, const RestoredValue& value, int64_t expire_at_ms) {
    if (is_module_type(value.type)) {
        if (!collection_fits(call, value.bytes.size())) return false;
        put_module_value(call.keys, key, value.bytes, expire_at_ms);
        return true;
    }
    if (value.type == ValueType::list) {
        FoundList list;
        for (const std::string& element : value.elements) list.list.push_back(element);
        list.expire_at_ms = expire_at_ms;
        store_list(call, key, list, true);
        return true;
    }
    if (value.type == ValueType::hash) return put_fields(call, key, value, expire_at_ms);
    if (value.type == ValueType::set) return put_members(call, key, value, expire_at_ms);
    if (value.type == ValueType::zset) {
        std::vector<ZsetElement> elements;
        elements.reserve(value.elements.size());
        for (size_t i = 0; i < value.elements.size(); ++i)
            elements.push_back({value.elements[i], value.scores[i]});
        ZsetValue zset;
        zset.assign(std::move(elements));
        return store_zset(call, key, zset, expire_at_ms);
    }
    if (value.type == ValueType::stream) {
        FoundStream found{StreamValue(value.bytes), true, expire_at_ms};
        store_stream(call, key, found);
        return true;
    }
    return refuse_with(call, "ERR Bad data format");
}

}  // namespace torc
