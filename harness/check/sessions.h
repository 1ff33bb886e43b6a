// Checks the guarantees to sessions: read-your-writes, monotonic reads, monotonic writes and
// writes-follow-reads. The operations of a session follow one another in time.
#ifndef TIDEMARK_HARNESS_CHECK_SESSIONS_H_
#define TIDEMARK_HARNESS_CHECK_SESSIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Checks the session guarantees in one pass, using only the log indexes in replies. Skips
// operations without an index.
std::vector<Violation> CheckSessionIndexes(const History& history);

// Checks the session guarantees using values and times. It never looks at a read's `index` or
// `min_index`, so it also catches a node that misreports the state that it has read. Also finds
// values that were never written ("invented value") and effects of definite failures ("definite
// errors").
//
// A session that knows the write s must not read a value whose writes all precede s, by time or by
// their log indexes. Writes that began after the read do not count. A write without a reply has
// ended once a read has returned its value, if no other write can have supplied that value. A
// session knows:
// - its own writes ("read-your-writes");
// - what it has read and remembers, if only one write can have supplied it ("monotonic reads");
// - for each such value, what the writer's session had written ("monotonic writes") or read and
//   remembered ("writes-follow-reads") by then. This is not followed on to a third session.
//
// Keys that only appends change are left to CheckLists. On other keys with appends, a list counts
// as written by the operation that supplied its last element. The sum of an `add` counts as a
// written value, so a read proves nothing once an unanswered `add` to its key has begun.
std::vector<Violation> CheckSessionValues(const History& history);

// Checks keys that hold JSON lists and change only by appends in transactions. Of any two lists
// read from a key, one must be a prefix of the other ("strict serializability"). No append may
// appear twice ("at most once"). A session's reads must contain its own earlier appends and what it
// has read before.
std::vector<Violation> CheckLists(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_SESSIONS_H_
