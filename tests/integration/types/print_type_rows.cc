// Prints the table of types for every_type_test.py, a line for each row whose values clients see:
//
//   number name first-bus-version unites shows-siblings ACL-category
#include <fmt/format.h>

#include "types/table/type_table.h"

int main() {
    for (const torc::TypeRow& row : torc::type_rows())
        if (row.type != torc::ValueType::cell)
            fmt::print("{} {} {} {:d} {:d} {}\n", static_cast<unsigned>(row.type), row.name,
                       row.first_bus_version, row.unites, row.shows_siblings(),
                       row.acl_category.empty() ? "-" : row.acl_category);
}
