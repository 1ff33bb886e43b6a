// Judges the answers that list keys: pages of scans, and changes.
#ifndef TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_
#define TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_

#include <cstdint>

#include "harness/check/findings.h"
#include "harness/check/history.h"
#include "harness/check/versions/key_log.h"

namespace tidemark::check {

// Adds to `log` what watchers were told: expiries, and the places of updates that had no answer.
void LearnChanges(const History& history, KeyLog* log, Findings* findings);

// The page must be the state at its index, in order, with nothing left out.
void CheckPage(const History& history, uint32_t operation, KeyLog* log, Findings* findings);

// The answer must have each change between its two positions once, in the order of the log.
void CheckChanges(const History& history, uint32_t operation, const KeyLog& log,
                  Findings* findings);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_
