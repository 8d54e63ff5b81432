#include "types/list/listpack.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/bytes/coding.h"

namespace torc {
namespace {

std::vector<std::string> read_all(std::string_view bytes, bool* failed = nullptr) {
    std::vector<std::string> all;
    ListpackReader reader(bytes);
    while (const auto element = reader.next()) all.emplace_back(*element);
    if (failed != nullptr) *failed = reader.failed();
    return all;
}

const std::vector<std::string> kAll = {"",
                                       "0",
                                       "127",
                                       "128",
                                       "-1",
                                       "-4096",
                                       "4095",
                                       "4096",
                                       "-4097",
                                       "32767",
                                       "-32768",
                                       "32768",
                                       "-8388608",
                                       "8388607",
                                       "8388608",
                                       "2147483647",
                                       "-2147483648",
                                       "2147483648",
                                       "9223372036854775807",
                                       "-9223372036854775808",
                                       "9223372036854775808",
                                       "007",
                                       "-0",
                                       "+1",
                                       " 1",
                                       "1.5",
                                       std::string(63, 'a'),
                                       std::string(64, 'b'),
                                       std::string(4095, 'c'),
                                       std::string(4096, 'd'),
                                       std::string(20000, 'e')};

TEST(Listpack, GivesBackWhatWasAdded) {
    ListpackWriter writer;
    size_t expected = kListpackFrame;
    for (const std::string& element : kAll) {
        writer.add(element);
        expected += listpack_entry_bytes(element);
    }
    const std::string bytes = writer.finish();
    EXPECT_EQ(bytes.size(), expected);
    EXPECT_EQ(read_all(bytes), kAll);
}

/// A listpack of long strings, each followed by the given back length and by the number 300.
std::string with_raw_back_lengths(size_t size, std::initializer_list<std::string_view> back_lengths) {
    std::string bytes(6, '\0');
    for (const std::string_view back_length : back_lengths) {
        bytes += '\xf0';
        append_le(bytes, static_cast<uint32_t>(size));
        bytes.append(size, 'x').append(back_length).append("\xc1\x2c\x02");
    }
    bytes += '\xff';
    store_le(bytes.data(), static_cast<uint32_t>(bytes.size()));
    store_le(bytes.data() + 4, static_cast<uint16_t>(2 * back_lengths.size()));
    return bytes;
}

TEST(Listpack, BackLengthsOfBothWidthsMayMix) {
    for (const auto& [size, shorter] :
         {std::pair<size_t, std::string>(16378, "\x7f\xff"), {2097146, "\x7f\xff\xff"}}) {
        const std::string usual = '\0' + std::string(shorter.size(), '\xff'), text(size, 'x');
        const std::vector<std::string> expected = {text, "300", text, "300", text, "300"};
        EXPECT_TRUE(read_all(with_raw_back_lengths(size, {shorter, usual, shorter})) == expected);
        for (const BackLengths width : {BackLengths::usual, BackLengths::shorter}) {
            ListpackWriter writer(width);
            writer.add(text);
            writer.add("300");
            EXPECT_TRUE(writer.finish() ==
                        with_raw_back_lengths(size, {width == BackLengths::usual ? usual : shorter}));
        }
    }
}

TEST(Listpack, AWrongBackLengthFails) {
    using namespace std::string_view_literals;
    for (const std::string_view wrong : {"\x7f\xfe"sv, "\x7f"sv, "\x00\xff\xfe"sv, "\x01\xff\xff"sv}) {
        bool failed = false;
        EXPECT_EQ(read_all(with_raw_back_lengths(16378, {wrong}), &failed).size(), 0U);
        EXPECT_TRUE(failed);
    }
}

TEST(Listpack, AShortenedOneFailsWithoutReadingBeyondIt) {
    ListpackWriter writer;
    for (const std::string& element : kAll) writer.add(element);
    const std::string whole = writer.finish();
    for (size_t size = 0; size < whole.size(); ++size) {
        // As if the last byte were the end, with a head that agrees.
        std::string bytes = whole.substr(0, size);
        if (size >= kListpackFrame) {
            bytes.back() = '\xff';
            for (size_t i = 0; i < 4; ++i) bytes[i] = static_cast<char>(size >> (8 * i));
        }
        const std::vector<std::string> read = read_all(std::string(bytes));
        EXPECT_LT(read.size(), kAll.size());
    }
    bool failed = false;
    read_all("", &failed);
    EXPECT_TRUE(failed);
}

}  // namespace
}  // namespace torc
