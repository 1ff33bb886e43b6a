#include "node/server/feeds/replica_reports.h"

#include <algorithm>
#include <span>
#include <utility>

#include "protocol/replica_reports.h"

namespace tidemark::server {

using protocol::IsSignOff;
using protocol::kReportExpiresMs;
using protocol::ReplicaReport;

namespace {

constexpr Duration kSilentAfter = Duration::Millis(4'000);
// Reports of unresponsive replicas may fill only this many slots. The rest are reserved for live
// replicas.
constexpr size_t kKeepsSilentUpTo = protocol::kMaxKeptReports * 3 / 4;
constexpr Duration kBetweenExpiries = Duration::Millis(1'000);
constexpr size_t kMaxReportedPrefix = 1'024;
// Caps the totals, because the next upstream would reject a number that JSON cannot represent
// exactly.
constexpr uint64_t kMaxTotal = uint64_t{1} << 48;

}  // namespace

void CountAsUnlisted(const ReplicaReport& left_out, ReplicaReport* above) {
  if (left_out.silent) return;
  const auto add = [&](uint64_t ReplicaReport::*total, uint64_t own) {
    above->*total = std::min(above->*total + left_out.*total + own, kMaxTotal);
  };
  add(&ReplicaReport::unlisted, 1);
  add(&ReplicaReport::unlisted_reads_per_second, left_out.reads_per_second);
  add(&ReplicaReport::unlisted_forwarded_per_second, left_out.forwarded_per_second);
}

// Returns the report's age in ms. For the final report of a stopping replica, the age counts from
// its arrival here. That keeps it long enough to override older reports that show the replica as
// running.
uint64_t Reports::Kept::ReportedMsAgo(Time now) const {
  return (IsSignOff(report) ? 0 : report.reported_ms_ago) +
         static_cast<uint64_t>((now - arrived).ToMillis());
}

void Reports::Add(Time now, std::vector<ReplicaReport>&& reports) {
  if (now >= next_expiry_) {
    next_expiry_ = now + kBetweenExpiries;
    std::erase_if(kept_, [&](const auto& one) {
      const Kept& kept = one.second;
      const bool is_silent = kept.report.silent || now >= kept.arrived + kSilentAfter;
      return kept.ReportedMsAgo(now) >= kReportExpiresMs ||
             (is_silent && kept_.size() > kKeepsSilentUpTo);
    });
  }
  ReplicaReport& sender = reports.front();
  if (!HasSpaceFor(sender)) return;
  kept_.try_emplace(sender.incarnation);
  for (ReplicaReport& below : std::span(reports).subspan(1))
    HasSpaceFor(below) ? Keep(now, std::move(below)) : CountAsUnlisted(below, &sender);
  Keep(now, std::move(sender));
}

bool Reports::HasSpaceFor(const ReplicaReport& report) const {
  const size_t places = report.silent ? kKeepsSilentUpTo : protocol::kMaxKeptReports;
  return report.prefix.size() <= kMaxReportedPrefix &&
         (kept_.size() < places || kept_.contains(report.incarnation));
}

// Stores `report` unless a newer one is stored. After a replica has switched upstreams, its old
// upstream still relays an older report.
void Reports::Keep(Time now, ReplicaReport&& report) {
  Kept& kept = kept_[report.incarnation];
  if (!kept.report.incarnation || report.uptime_ms > kept.report.uptime_ms)
    kept = {std::move(report), now};
}

std::vector<ReplicaReport> Reports::List(Time now) const {
  std::vector<ReplicaReport> reports;
  for (const auto& [incarnation, kept] : kept_) {
    if (kept.ReportedMsAgo(now) >= kReportExpiresMs) continue;
    ReplicaReport& report = reports.emplace_back(kept.report);
    report.reported_ms_ago = kept.ReportedMsAgo(now);
    report.silent = report.silent || now >= kept.arrived + kSilentAfter;
  }
  // Keep only the newest report per name. Drop the final reports of stopped replicas after that, so
  // that they first displace older reports with the same name.
  reports = protocol::NewestReports(std::move(reports));
  std::erase_if(reports, [this](const ReplicaReport& one) {
    return IsSignOff(kept_.at(one.incarnation).report);
  });
  return reports;
}

}  // namespace tidemark::server
