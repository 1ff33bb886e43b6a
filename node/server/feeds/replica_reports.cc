#include "node/server/feeds/replica_reports.h"

#include <algorithm>
#include <span>
#include <utility>

#include "protocol/replica_reports.h"

namespace tidemark::server {

using protocol::IsShutdownNotice;
using protocol::kReportLifetimeMs;
using protocol::ReplicaReport;

namespace {

constexpr Duration kSilentAfter = Duration::Millis(4'000);
// Reports of unresponsive replicas may fill only this many slots. The rest are reserved for live
// replicas.
constexpr size_t kMaxSilentReports = protocol::kMaxStoredReports * 3 / 4;
constexpr Duration kSweepInterval = Duration::Millis(1'000);
constexpr size_t kMaxReportedPrefixBytes = 1'024;
// Caps the totals, because the next upstream would reject a number that JSON cannot represent
// exactly.
constexpr uint64_t kMaxUnlistedTotal = uint64_t{1} << 48;

}  // namespace

void CountAsUnlisted(const ReplicaReport& omitted, ReplicaReport* upstream) {
  if (omitted.is_silent) return;
  const auto add_to_total = [&](uint64_t ReplicaReport::* total, uint64_t amount) {
    upstream->*total = std::min(upstream->*total + omitted.*total + amount, kMaxUnlistedTotal);
  };
  add_to_total(&ReplicaReport::unlisted_count, 1);
  add_to_total(&ReplicaReport::unlisted_reads_per_second, omitted.reads_per_second);
  add_to_total(&ReplicaReport::unlisted_forwarded_per_second, omitted.forwarded_per_second);
}

// Returns the report's age in ms. For the final report of a stopping replica, the age counts from
// its arrival here. That keeps it long enough to override older reports that show the replica as
// running.
uint64_t ReplicaReports::StoredReport::AgeMs(Time now) const {
  return (IsShutdownNotice(report) ? 0 : report.reported_ms_ago) +
         static_cast<uint64_t>((now - arrived_at).ToMillis());
}

void ReplicaReports::Add(Time now, std::vector<ReplicaReport>&& reports) {
  if (now >= next_sweep_at_) {
    next_sweep_at_ = now + kSweepInterval;
    std::erase_if(reports_, [&](const auto& entry) {
      const StoredReport& stored = entry.second;
      const bool is_silent = stored.report.is_silent || now >= stored.arrived_at + kSilentAfter;
      return stored.AgeMs(now) >= kReportLifetimeMs ||
             (is_silent && reports_.size() > kMaxSilentReports);
    });
  }
  ReplicaReport& sender = reports.front();
  if (!HasSpaceFor(sender)) return;
  reports_.try_emplace(sender.incarnation);
  for (ReplicaReport& downstream : std::span(reports).subspan(1)) {
    HasSpaceFor(downstream) ? Store(now, std::move(downstream))
                            : CountAsUnlisted(downstream, &sender);
  }
  Store(now, std::move(sender));
}

bool ReplicaReports::HasSpaceFor(const ReplicaReport& report) const {
  const size_t max_reports = report.is_silent ? kMaxSilentReports : protocol::kMaxStoredReports;
  return report.prefix.size() <= kMaxReportedPrefixBytes &&
         (reports_.size() < max_reports || reports_.contains(report.incarnation));
}

// Stores `report` unless a newer one is stored. After a replica has switched upstreams, its old
// upstream still relays an older report.
void ReplicaReports::Store(Time now, ReplicaReport&& report) {
  StoredReport& stored = reports_[report.incarnation];
  if (!stored.report.incarnation || report.uptime_ms > stored.report.uptime_ms) {
    stored = {std::move(report), now};
  }
}

std::vector<ReplicaReport> ReplicaReports::List(Time now) const {
  std::vector<ReplicaReport> reports;
  for (const auto& [incarnation, stored] : reports_) {
    if (stored.AgeMs(now) >= kReportLifetimeMs) continue;
    ReplicaReport& report = reports.emplace_back(stored.report);
    report.reported_ms_ago = stored.AgeMs(now);
    report.is_silent = report.is_silent || now >= stored.arrived_at + kSilentAfter;
  }
  // Keep only the newest report per name. Drop the final reports of stopped replicas after that, so
  // that they first displace older reports with the same name.
  reports = protocol::NewestReports(std::move(reports));
  std::erase_if(reports, [this](const ReplicaReport& listed) {
    return IsShutdownNotice(reports_.at(listed.incarnation).report);
  });
  return reports;
}

}  // namespace tidemark::server
