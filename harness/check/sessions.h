// Checks the guarantees to sessions: read-your-writes, monotonic reads, monotonic writes and
// writes-follow-reads. The operations of a session follow one another in time.
#ifndef TIDEMARK_HARNESS_CHECK_SESSIONS_H_
#define TIDEMARK_HARNESS_CHECK_SESSIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Uses only the indexes that answers named; operations without one are skipped. Needs a single
// pass.
std::vector<Violation> CheckSessionIndexes(const History& history);

// Uses only values, and never `index` or `need`: a node cannot make up values, so this also catches
// a node that lies about its index. The workload must write each value to a key only once; a value
// that was written twice proves nothing and is skipped. Also finds values that were never written
// ("invented value") and effects of definite failures ("definite errors").
//
// Time shows which values are old: if the write of r returned before the write of s was invoked, r
// comes before s in every order, and a session that knows s must not read r again. About a key, a
// session knows: what it wrote itself (else "read-your-writes"), what it read and remembers
// ("monotonic reads"), and, for each other session from which it has read and remembers a value,
// what that session had written ("monotonic writes") or read and remembered ("writes-follow-reads")
// when it wrote that value. This is followed for one step only, not to what the other session had
// learned from a third one. Keys with appends are left to CheckLists. The sum of an `add` counts as
// a written value, so the values of a key with an unanswered `add` prove nothing.
std::vector<Violation> CheckSessionValues(const History& history);

// The same for keys that are only changed by appends in transactions, and whose values are JSON
// lists. Of any two lists that were read of a key, one must begin with the other ("strict
// serializability"). No append may be in a list twice ("at most once"). A session's reads must
// contain its own earlier appends and what it has read before.
std::vector<Violation> CheckLists(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_SESSIONS_H_
