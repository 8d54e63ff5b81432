// The report of `torc doctor` and of the admin page (docs/reference/torc-tool.md).
#pragma once

#include <string>
#include <vector>

#include "health/findings.h"
#include "health/survey.h"
#include "health/survival.h"

namespace torc {

struct Diagnosis {
    Survival survival = Survival::unknown;
    std::string verdict;                  // the same as a sentence
    std::vector<HealthFinding> findings;  // the most severe first

    std::string as_text() const;
    std::string as_json() const;
};

Diagnosis diagnose(const Survey& survey);

}  // namespace torc
