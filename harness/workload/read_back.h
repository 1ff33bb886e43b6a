// After a fault, waits for a leader and has each client read back the keys that it wrote.
#ifndef TIDEMARK_HARNESS_WORKLOAD_READ_BACK_H_
#define TIDEMARK_HARNESS_WORKLOAD_READ_BACK_H_

#include <cstdint>
#include <string>
#include <vector>

#include "harness/workload/probes.h"
#include "harness/workload/trial.h"

namespace tidemark::workload {

struct ReadBackResult {
  enum class Kind : uint8_t {
    kAllRead,          // every key was read at some node, or the run ended early
    kNoLeader,         // no node acknowledged a probe write in time
    kReadUnsupported,  // the nodes do not support the workload's read request
    kSomeUnread,       // there is a leader, but some key could not be read
  };
  Kind kind = Kind::kAllRead;
  std::string reason;  // a message for the user; empty for kAllRead
  std::string leader = {};
};

// Reads the written keys at each node in `group` that is running and not paused. If no leader is
// found, still tries each such node once.
ReadBackResult ReadBack(Trial* trial, Probes* probes, const std::vector<std::string>& group,
                        Duration leader_timeout, Duration read_timeout);

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_READ_BACK_H_
