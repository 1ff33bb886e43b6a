// Classifies a run's events into groups. The diagram colours and hides events by group.
#ifndef TIDEMARK_HARNESS_REPORT_GROUPS_H_
#define TIDEMARK_HARNESS_REPORT_GROUPS_H_

#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// The order must match GROUPS in run.js.
enum class EventGroup {
  kClients,
  kReplication,
  kElections,
  kForwarded,
  kOther,        // messages between nodes whose type fits no other group
  kHeartbeats,   // messages that only show that the sender is alive
  kAnnotations,  // logs, faults and notes
};

// Returns the group of each event.
std::vector<EventGroup> GroupsOf(const Run& run);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_GROUPS_H_
