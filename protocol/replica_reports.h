// Puts together the reports of read replicas that several nodes or replicas have.
#ifndef TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_
#define TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_

#include <vector>

#include "protocol/feed.h"

namespace tidemark::protocol {

// Returns the newest report of each replica, sorted by name. A replica that has moved or was
// restarted appears once.
std::vector<ReplicaReport> NewestReports(std::vector<ReplicaReport> reports);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_
