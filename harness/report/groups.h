// Sorts the events of a run into the groups that a picture colours and hides together.
#ifndef TIDEMARK_HARNESS_REPORT_GROUPS_H_
#define TIDEMARK_HARNESS_REPORT_GROUPS_H_

#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// In the order of GROUPS in run.js.
enum class Group {
  kClients,
  kReplication,
  kElections,
  kForwarded,
  kOther,       // between nodes, and of a type that Tidemark does not explain
  kHeartbeats,  // messages that only say that their sender lives
  kWords,       // logs, faults and notes
};

// Returns the group of each event.
std::vector<Group> GroupsOf(const Run& run);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_GROUPS_H_
