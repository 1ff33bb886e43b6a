#include "protocol/replica_reports.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

namespace tidemark::protocol {

std::vector<ReplicaReport> NewestReports(std::vector<ReplicaReport> reports) {
  std::ranges::sort(reports, [](const ReplicaReport& a, const ReplicaReport& b) {
    return std::tie(a.name, a.incarnation, b.uptime_ms, a.reported_ms_ago) <
           std::tie(b.name, b.incarnation, a.uptime_ms, b.reported_ms_ago);
  });
  std::vector<ReplicaReport> newest;
  for (auto at = reports.begin(), end = at; at != reports.end();) {
    uint64_t last_start_ms_ago = UINT64_MAX;
    for (; end != reports.end() && end->name == at->name; ++end)
      last_start_ms_ago = std::min(last_start_ms_ago, end->reported_ms_ago + end->uptime_ms);
    // Drop reports that predate the latest start of a replica with this name. Two running replicas
    // with the same name both stay listed, because both keep reporting.
    for (Incarnation previous; at != end; ++at) {
      const bool is_first = std::exchange(previous, at->incarnation) != at->incarnation;
      if (is_first && at->reported_ms_ago <= last_start_ms_ago) newest.push_back(std::move(*at));
    }
  }
  return newest;
}

}  // namespace tidemark::protocol
