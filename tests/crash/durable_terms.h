// Checks the terms in which nodes have voted or acknowledged entries. A node sends such a durable
// message only after its term is on disk, so none of its later messages may have a lower term,
// whatever happened to the node in between (Raft §5.1).
#ifndef TIDEMARK_TESTS_CRASH_DURABLE_TERMS_H_
#define TIDEMARK_TESTS_CRASH_DURABLE_TERMS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "cluster/world.h"

namespace tidemark::crash {

class DurableTerms {
 public:
  // Checks a message and remembers what it promises. Errors: DataLoss if its term is lower than one
  // that its node has promised.
  absl::Status CheckMessage(const cluster::OutputLine& message);

 private:
  std::map<std::string, int64_t> promised_terms_;  // by node
};

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_DURABLE_TERMS_H_
