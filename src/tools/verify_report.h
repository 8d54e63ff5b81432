// The output of `torc verify` (docs/reference/torc-tool.md).
#pragma once

#include <string>

#include "tools/verify_run.h"

namespace torc {

std::string verify_report_text(const VerifyPlan& plan, const VerifyFindings& findings);
std::string verify_report_json(const VerifyPlan& plan, const VerifyFindings& findings);

}  // namespace torc
