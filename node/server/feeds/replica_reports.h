// The status reports of the read replicas downstream of a node or replica. They are soft state:
// they expire, have a size limit, and never enter the log.
#ifndef TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_
#define TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_

#include <map>
#include <vector>

#include "common/base/time.h"
#include "protocol/feed.h"

namespace tidemark::server {

// Adds the omitted report `left_out`, unless it is `silent`, to the totals of its upstream replica,
// `above`.
void CountAsUnlisted(const protocol::ReplicaReport& left_out, protocol::ReplicaReport* above);

class Reports {
 public:
  // Stores those of `reports` that fit. The first describes the sender.
  // REQUIRES: `reports` is not empty.
  void Add(Time now, std::vector<protocol::ReplicaReport>&& reports);
  // Returns each replica's newest report, sorted by name. Omits expired reports and stopped
  // replicas.
  std::vector<protocol::ReplicaReport> List(Time now) const;

 private:
  struct Kept {
    protocol::ReplicaReport report;
    Time arrived;

    uint64_t ReportedMsAgo(Time now) const;
  };

  bool HasSpaceFor(const protocol::ReplicaReport& report) const;
  void Keep(Time now, protocol::ReplicaReport&& report);

  std::map<Incarnation, Kept> kept_;
  Time next_expiry_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FEEDS_REPLICA_REPORTS_H_
