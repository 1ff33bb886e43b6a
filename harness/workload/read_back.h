// After a fault: waits for a leader, and lets each client read what it has written.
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
    kRead,         // some node has served each key
    kNoLeader,     // no node has acknowledged a write
    kUnknownRead,  // the nodes do not know the workload's read
    kUnread,       // there is a leader, but no node has served a key
  };
  Kind kind = Kind::kRead;
  std::string why;  // for the user, unless it is kRead
  std::string leader = {};
};

// Reads at each running node of the group. Without a leader the nodes are still asked once.
ReadBackResult ReadBack(Trial* trial, Probes* probes, const std::vector<std::string>& group,
                        Duration leader_limit, Duration read_limit);

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_READ_BACK_H_
