#include "node/server/feeds/reports.h"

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
// The other places are for living replicas.
constexpr size_t kKeepsSilentUpTo = protocol::kMaxKeptReports * 3 / 4;
constexpr Duration kBetweenExpiries = Duration::Millis(1'000);
constexpr size_t kMaxReportedPrefix = 1'024;
// The next upstream would refuse a sum that JSON cannot hold exactly.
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

// A sign-off is kept as long as any report, so that an older one cannot bring the replica back.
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
  if (!HasRoomFor(sender)) return;
  kept_.try_emplace(sender.incarnation);
  for (ReplicaReport& below : std::span(reports).subspan(1))
    HasRoomFor(below) ? Keep(now, std::move(below)) : CountAsUnlisted(below, &sender);
  Keep(now, std::move(sender));
}

bool Reports::HasRoomFor(const ReplicaReport& report) const {
  const size_t places = report.silent ? kKeepsSilentUpTo : protocol::kMaxKeptReports;
  return report.prefix.size() <= kMaxReportedPrefix &&
         (kept_.size() < places || kept_.contains(report.incarnation));
}

// The former upstream of a replica that has moved still passes on an older report.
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
  // A replica that has signed off still hides the earlier starts under its name.
  reports = protocol::NewestReports(std::move(reports));
  std::erase_if(reports, [this](const ReplicaReport& one) {
    return IsSignOff(kept_.at(one.incarnation).report);
  });
  return reports;
}

}  // namespace tidemark::server
