// Decides whether any log explains a history, by trying every order of its operations. Unlike
// SearchForOrder, it also places scans and reads that may be stale, and it honours sessions, log
// indexes, staleness bounds and each value's own TTL. It leaves `changes` and counts to
// CheckVersions.
#ifndef TIDEMARK_HARNESS_CHECK_EXHAUSTIVE_H_
#define TIDEMARK_HARNESS_CHECK_EXHAUSTIVE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "harness/check/history.h"

namespace tidemark::check {

struct ExhaustiveOptions {
  int64_t max_steps = 0;
  size_t max_offenders = 1;
  // Maps an operation to earlier ones that it must see, besides those of its session.
  std::multimap<uint32_t, uint32_t> dependencies = {};
  // Updates with a lower rank are tried first. The default is the time of the reply.
  std::map<uint32_t, int64_t> ranks = {};
  // If replies contradict each other, one of these is blamed if possible, and otherwise the latest.
  std::set<uint32_t> suspects = {};
  // After a transaction has written this value to a key, the key may hold anything.
  TextId wildcard = kMissing;
  // A read may return this value for a missing key too, as nodes in typed languages do.
  TextId empty_string = kMissing;
};

struct ExhaustiveResult {
  std::vector<uint32_t> offenders;  // each has a reply that contradicts the others
  bool is_complete = false;         // some log explains all other replies
};

ExhaustiveResult SearchExhaustively(const History& history, const ExhaustiveOptions& options);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_EXHAUSTIVE_H_
