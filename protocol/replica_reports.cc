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
  std::vector<ReplicaReport> newest_reports;
  for (auto report = reports.begin(), group_end = report; report != reports.end();) {
    uint64_t last_start_ms_ago = UINT64_MAX;
    for (; group_end != reports.end() && group_end->name == report->name; ++group_end) {
      last_start_ms_ago =
          std::min(last_start_ms_ago, group_end->reported_ms_ago + group_end->uptime_ms);
    }
    // Drop reports that predate the latest start of a replica with this name. Two running replicas
    // with the same name both stay listed, because both keep reporting.
    for (Incarnation previous_incarnation; report != group_end; ++report) {
      const bool is_newest_of_incarnation =
          std::exchange(previous_incarnation, report->incarnation) != report->incarnation;
      if (is_newest_of_incarnation && report->reported_ms_ago <= last_start_ms_ago) {
        newest_reports.push_back(std::move(*report));
      }
    }
  }
  return newest_reports;
}

}  // namespace tidemark::protocol
