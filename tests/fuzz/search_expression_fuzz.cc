// Expressions of APPLY and FILTER. Each gives an error or a value, which survives the way between nodes.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "search/aggregate/expression_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    using namespace torc::aggregate;
    // @a to @f are a value of each kind.
    static const Row row{
        "key",
        {RowValue(), RowValue::null(), RowValue(1709214330.5), RowValue(std::string_view("red, Green,,%s")),
         RowValue(std::string_view("13.4,52.5")), RowValue(RowValue::List{RowValue(1), RowValue::null()})}};
    const auto find_slot = [](std::string_view name) -> Result<Slot> {
        if (name.size() == 1 && name[0] >= 'a' && name[0] <= 'f') return static_cast<Slot>(name[0] - 'a');
        return fail(ErrorKind::invalid, "ERR no such property");
    };
    const auto expression = parse_expression({reinterpret_cast<const char*>(data), size}, find_slot);
    if (!expression) {
        TORC_CHECK(expression.error().message.starts_with("ERR "));
        return 0;
    }
    const QueryWatch no_watch;
    Budget budget(no_watch, 1 << 20);
    const RowValue value = evaluate(*expression, row, budget);
    if (!budget.ok()) return 0;
    TORC_CHECK(!value.is_absent());
    WireWriter out;
    write_value(out, value);
    WireReader in(out.bytes());
    TORC_CHECK(compare_values(read_value(in), value) == 0 && in.finished());
    return 0;
}
