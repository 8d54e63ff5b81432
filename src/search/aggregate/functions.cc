#include "search/aggregate/functions.h"

#include <algorithm>

#include "base/text/ascii.h"

namespace torc::aggregate {

Result<RowValue> Function::call(FunctionArguments arguments) const {
    for (size_t i = 0; i < std::min(arguments.size(), parameters.size()); ++i) {
        const bool wants_string = parameters[i] == 's', wants_number = parameters[i] == 'n';
        if ((wants_string && !arguments[i]->string()) || (wants_number && !arguments[i]->number())) {
            return fail(ErrorKind::invalid, "ERR Argument " + std::to_string(i + 1) + " of " +
                                                std::string(name) + "() must be a " +
                                                (wants_string ? "string" : "number"));
        }
    }
    return body(arguments);
}

const Function* find_function(std::string_view name) {
    for (const auto functions : {number_functions(), string_functions(), time_functions()}) {
        for (const Function& function : functions)
            if (word_is(name, function.name)) return &function;
    }
    return nullptr;
}

}  // namespace torc::aggregate
