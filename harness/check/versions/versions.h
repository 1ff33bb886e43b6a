// Checks answers against every version of every key, which the indexes of the updates give.
#ifndef TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_
#define TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Reports "versions" (a mod_index or a condition), "scans", "changes", "expiry" and "bounded
// staleness". An update without an answer or an index may explain what it could have caused.
std::vector<Violation> CheckVersions(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_
