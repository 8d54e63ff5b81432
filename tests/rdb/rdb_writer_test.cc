#include "rdb/rdb_writer.h"

#include <gtest/gtest.h>

#include "rdb/dump_payload.h"
#include "rdb/portable_payload.h"
#include "rdb/rdb_reader.h"

namespace torc {
namespace {

using Kind = RdbReader::Entry::Kind;

class Writing : public testing::Test {
  protected:
    RdbWriter writer{[this](std::string_view piece) -> Result<void> {
        ++pieces;
        if (fails) return fail(ErrorKind::io, "no space");
        file += piece;
        return {};
    }};
    std::string file;
    int pieces = 0;
    bool fails = false;
};

TEST_F(Writing, IsWhatTheReaderReads) {
    const std::string large(300'000, 'x');
    writer.begin(1'700'000'000'000);
    writer.add_function("#!lua name=lib");
    writer.add_key(0, "text", dump_string("hello", true), kNoExpiry);
    writer.add_key(0, "number", dump_string("12", true), 1'800'000'000'123);
    writer.add_key(3, "12345", dump_string(large, false), kNoExpiry);
    writer.add_key(0, "again", dump_string("", false), kNoExpiry);
    ASSERT_TRUE(writer.end());
    EXPECT_EQ(writer.keys(), 4u);
    EXPECT_GT(pieces, 1);

    auto reader = RdbReader::open(file);
    ASSERT_TRUE(reader);
    EXPECT_EQ(reader->next()->function, "#!lua name=lib");
    struct {
        unsigned db;
        std::string key, value;
        int64_t expire_at_ms;
    } const expected[] = {{0, "text", "hello", kNoExpiry},
                          {0, "number", "12", 1'800'000'000'123},
                          {3, "12345", large, kNoExpiry},
                          {0, "again", "", kNoExpiry}};
    for (const auto& one : expected) {
        const auto entry = reader->next();
        ASSERT_TRUE(entry) << entry.error().message;
        EXPECT_EQ(entry->db, one.db);
        EXPECT_EQ(entry->key, one.key);
        EXPECT_EQ(entry->expire_at_ms, one.expire_at_ms);
        EXPECT_EQ(read_payload(payload_of(*entry))->bytes, one.value);
    }
    const auto end = reader->next();
    ASSERT_TRUE(end) << end.error().message;  // the checksum is right
    EXPECT_EQ(end->kind, Kind::end);
}

TEST_F(Writing, TellsAtTheEndWhatFailed) {
    fails = true;
    writer.begin(0);
    writer.add_key(0, "a", dump_string(std::string(300'000, 'x'), false), kNoExpiry);
    EXPECT_TRUE(writer.failed());
    writer.add_key(0, "b", dump_string("x", false), kNoExpiry);
    const auto ended = writer.end();
    ASSERT_FALSE(ended);
    EXPECT_EQ(ended.error().message, "no space");
    EXPECT_EQ(pieces, 1);
}

TEST(FieldExpiry, GoesAndTheRestStays) {
    CollectionView hash;
    hash.type = ValueType::hash;
    hash.elements = {"a", "1", "b", "2"};
    hash.fields_expire_at = {kNoExpiry, 1'800'000'000'000};
    const std::string payload = dump_collection(hash, false);
    ASSERT_TRUE(has_field_expiry(payload));
    const std::string without = without_field_expiry(payload);
    EXPECT_FALSE(has_field_expiry(without));
    EXPECT_EQ(read_payload(without)->elements, read_payload(payload)->elements);
    EXPECT_TRUE(read_payload(without)->fields_expire_at.empty());
    const std::string text = dump_string("x", false);
    EXPECT_EQ(without_field_expiry(text), text);
}

}  // namespace
}  // namespace torc
