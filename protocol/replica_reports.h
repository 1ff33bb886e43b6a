// Puts together the reports of read replicas that several nodes or replicas have.
#ifndef TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_
#define TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_

#include <cstdint>
#include <vector>

#include "protocol/feed.h"

namespace tidemark::protocol {

// A report of this age is no longer listed.
inline constexpr uint64_t kReportExpiresMs = 120'000;

// A replica signs off with a newer report that has expired already. Release 0.5 understands that.
inline void MakeSignOff(ReplicaReport* report) {
  ++report->uptime_ms;
  report->reported_ms_ago = kReportExpiresMs;
  report->silent = true;
}
inline bool IsSignOff(const ReplicaReport& report) {
  return report.reported_ms_ago >= kReportExpiresMs;
}

// Returns the newest report of each replica, sorted by name. A replica that has moved or was
// restarted appears once.
std::vector<ReplicaReport> NewestReports(std::vector<ReplicaReport> reports);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLICA_REPORTS_H_
