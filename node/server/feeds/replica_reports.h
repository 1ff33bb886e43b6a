// The status reports of the read replicas downstream of a node or replica. They are soft state:
// they expire, have a size limit, and never enter the log.
#ifndef TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_
#define TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_

#include <map>
#include <vector>

#include "common/base/time.h"
#include "protocol/feed.h"

namespace tidemark::server {

// Adds `omitted`, unless its replica is silent, to the totals of that replica's `upstream`.
void CountAsUnlisted(const protocol::ReplicaReport& omitted, protocol::ReplicaReport* upstream);

class ReplicaReports {
 public:
  // Stores those of `reports` that fit. The first describes the sender.
  // REQUIRES: `reports` is not empty.
  void Add(Time now, std::vector<protocol::ReplicaReport>&& reports);
  // Returns each replica's newest report, sorted by name. Omits expired reports and stopped
  // replicas.
  std::vector<protocol::ReplicaReport> List(Time now) const;

 private:
  struct StoredReport {
    protocol::ReplicaReport report;
    Time arrived_at;

    uint64_t AgeMs(Time now) const;
  };

  bool HasSpaceFor(const protocol::ReplicaReport& report) const;
  void Store(Time now, protocol::ReplicaReport&& report);

  std::map<Incarnation, StoredReport> reports_;
  Time next_sweep_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_
