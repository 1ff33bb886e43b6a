// Checks replies against each key's version history, which is reconstructed from the log indexes of
// updates.
#ifndef TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_
#define TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Reports violations of "versions" (a mod_index or a condition), "scans", "changes", "expiry" and
// "bounded staleness". A reply is accepted if an update with no reply or no index could explain it.
std::vector<Violation> CheckVersions(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VERSIONS_VERSIONS_H_
