// Copies a node's core, and computes fingerprints that are equal for cores that behave alike.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_FINGERPRINT_H_
#define TIDEMARK_VERIFICATION_EXPLORE_FINGERPRINT_H_

#include <cstdint>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/raft/raft.h"

namespace tidemark::explore {

// Returns a copy that draws its random numbers from `random`, which must outlive the copy.
raft::Raft CopyOf(const raft::Raft& raft, Random* random);

// Returns a time of silence after which the leader must step down. REQUIRES: raft.is_leader().
Duration LeaderTimeoutOf(const raft::Raft& raft, Time now);

// Returns a hash of everything on which the behaviour of `raft` after `now` depends, except for its
// random numbers and its options. REQUIRES: CollectReady has returned all of the core's output; if
// not `has_member_changes`, no leader is ever told a membership.
//
// Two cores with equal fingerprints behave alike from now on. Times count relative to `now`, and
// steps relative to the last one that is on disk, so each core may have its own. The exception is
// the time in a Ping or a Pong, which is absolute.
uint64_t FingerprintOf(const raft::Raft& raft, Time now, bool has_member_changes);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_FINGERPRINT_H_
