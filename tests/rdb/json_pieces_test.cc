#include <gmock/gmock.h>

#include "rdb/json_payload.h"
#include "rdb/module_payload.h"
#include "resp/command_text.h"
#include "types/json/json_document.h"

namespace torc {
namespace {
namespace json_pieces_test {

/// A document that is too large for one piece.
std::string document_of_depth(size_t depth) {
    return stored_json(R"({"large":")" + std::string(2 * kValuePieceBytes, 'v') + R"(","deep":)" +
                       std::string(depth - 1, '[') + std::string(depth - 1, ']') + "}");
}

std::vector<std::string> pieces_of(std::string_view record) {
    std::vector<std::string> pieces;
    EXPECT_TRUE(send_json_pieces({.record = record}, [&](std::string_view piece) {
        pieces.emplace_back(piece);
        return Result<void>();
    }));
    return pieces;
}

TEST(JsonPieces, ADocumentThatJsonSetWouldRefuseIsRestoredWhole) {
    EXPECT_THAT(pieces_of(document_of_depth(kMaxJsonDepth)),
                testing::AllOf(testing::SizeIs(3), testing::Each(testing::HasSubstr("JSON.SET"))));
    for (const size_t depth : {kMaxJsonDepth + 1, kMaxStoredJsonDepth}) {
        const std::string record = document_of_depth(depth);
        std::string expected;
        append_command(expected, {"RESTORE", "0", dump_module_value(record, false)});
        EXPECT_TRUE(pieces_of(record) == std::vector{expected}) << depth;
    }
}

}  // namespace json_pieces_test
}  // namespace
}  // namespace torc
