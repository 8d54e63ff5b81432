#include "rdb/json_payload.h"

#include <gtest/gtest.h>

#include <string>

#include "rdb/json_cbor.h"
#include "rdb/module_data.h"
#include "rdb/module_payload.h"
#include "types/json/json_document.h"

namespace torc {
namespace {
namespace json_payload_test {

using namespace std::string_literals;

std::string payload(unsigned version, std::string_view field, std::string_view more = {}) {
    std::string out(1, static_cast<char>(kModuleType));
    append_length(out, module_type_id("ReJSON-RL", version));
    append_module_string(out, field, false);
    out += more;
    append_module_end(out);
    append_payload_footer(out);
    return out;
}

std::string restored(const std::string& bytes) {
    const auto value = read_payload(bytes);
    return value && value->type == ValueType::json ? text_of_stored_json(value->bytes) : "refused";
}

TEST(JsonPayload, IsTheTextUnderTheIdOfRedisModule) {
    EXPECT_TRUE(dump_module_value(stored_json("[1]"), false)
                    .starts_with("\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x03[1]\x00"s));
    const std::string large = "[\"" + std::string(20'000, 'x') + "\",{\"a\":1.0}]";
    EXPECT_EQ(restored(dump_module_value(stored_json(large), true)), large);
    EXPECT_EQ(restored(dump_module_value(stored_json("12"), true)), "12");
}

TEST(JsonPayload, ReadsEachEncoding) {
    EXPECT_EQ(restored(payload(2, "[ 1 ]", "\x02\x00"s)), "[1]");
    EXPECT_EQ(restored(payload(2, "[1]", "\x02\x01\x05\x01i\x05\x01j")), "[1]");
    EXPECT_EQ(restored(payload(4, "\xa1\x61k\x82\x01\xf6")), R"({"k":[1,null]})");
    const std::string deep = std::string(300, '[') + std::string(300, ']');
    EXPECT_EQ(restored(payload(3, deep)), deep);
    for (const std::string& bad :
         {payload(3, "[1"), payload(2, "1"), payload(4, "\xa1\x01\x01"), payload(5, "1")})
        EXPECT_EQ(restored(bad), "refused");
    EXPECT_FALSE(module_format(module_type_id("ReJSON-RL", 5)));
}

std::string restored_nodes(std::string_view fields) {
    std::string out(1, static_cast<char>(kModuleType));
    append_length(out, module_type_id("ReJSON-RL", 0));
    out += fields;
    append_module_end(out);
    append_payload_footer(out);
    return restored(out);
}

TEST(JsonPayload, ReadsTheNodesOfRedisJson1) {
    const std::string array = "\x02\x40\x40", null = "\x02\x01";
    const std::string fields = "\x02\x20\x02\x01\x02\x40\x80\x05\x01k" + array + "\x02\x06" + null +
                               "\x02\x10\x05\xc0\x01"                              // true
                               "\x02\x08\x02\x81\xff\xff\xff\xff\xff\xff\xff\xfe"  // -2
                               "\x02\x04\x04\0\0\0\0\0\0\xf8\x3f"                  // 1.5
                               "\x02\x02\x05\x02\"\n"                              // a string
                               "\x02\x20\x02\x00"s;                                // {}
    EXPECT_EQ(restored_nodes(fields), R"({"k":[null,true,-2,1.5,"\"\n",{}]})");
    for (size_t size = 0; size < fields.size(); ++size)
        EXPECT_EQ(restored_nodes(fields.substr(0, size)), "refused") << size;
    std::string deep;
    for (int i = 0; i < 600; ++i) deep += array + "\x02\x01";
    EXPECT_EQ(restored_nodes(deep + null), "refused");
    EXPECT_EQ(restored_nodes("\x02\x03"), "refused");
    EXPECT_FALSE(module_format(module_type_id("ReJSON-RL", 1)));
}

TEST(JsonCbor, ScalarsAndTypedArrays) {
    EXPECT_EQ(
        json_of_cbor(
            "\x86\x38\x63\x1b\xff\xff\xff\xff\xff\xff\xff\xff\xf4\xf9\x3e\x00\xfa\x47\xc3\x50\x00\x62\"\n"s),
        R"([-100,18446744073709551615,false,1.5,100000.0,"\"\n"])");
    EXPECT_EQ(json_of_cbor("\xd8\x4d\x44\xfe\xff\x2c\x01"), "[-2,300]");
    EXPECT_EQ(json_of_cbor("\xd8\x40\x41\xff"), "[255]");
    EXPECT_EQ(json_of_cbor("\xd8\x55\x44\xcd\xcc\xcc\x3d"), "[0.1]");
    EXPECT_EQ(json_of_cbor("\xda\x00\x01\x00\x00\x42\xc0\x3f"s), "[1.5]");
    for (const std::string& bad :
         {""s, "\x82\x01"s, "\x01\x01"s, "\x9f\xff"s, "\xf9\x7c\x00"s, "\xd8\x4d\x41\x01"s, "\xc1\x40"s,
          "\x9b\xff\xff\xff\xff\xff\xff\xff\xff"s, std::string(600, '\x81') + '\1'})
        EXPECT_FALSE(json_of_cbor(bad));
}

}  // namespace json_payload_test
}  // namespace
}  // namespace torc
