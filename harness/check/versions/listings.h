// Checks the replies that list keys: scan pages, and changes reported to watchers.
#ifndef TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_
#define TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_

#include <cstdint>

#include "harness/check/findings.h"
#include "harness/check/history.h"
#include "harness/check/versions/key_log.h"

namespace tidemark::check {

// Returns the key range that the reply to a scan or to `changes` covers.
KeyRange KeyRangeOf(const History& history, const Operation& op);

// Adds the changes reported to watchers to `log`. These changes reveal expiries, and the log
// indexes of unanswered updates.
void AddReportedChanges(const History& history, KeyLog* log, Findings* findings);

// Checks that a scan's page matches the state at its log index, in key order and with no key left
// out.
void CheckScanPage(const History& history, uint32_t operation, KeyLog* log, Findings* findings);

// Checks that each reply to `changes` lists every change in its index range exactly once, in log
// order. Call it last, because it needs the expiries that reads have revealed to `log`.
void CheckChanges(const History& history, const KeyLog& log, Findings* findings);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_VERSIONS_LISTINGS_H_
