#include "node/replica/reporter.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "protocol/replica_reports.h"

namespace tidemark::replica {

using protocol::ReplicaReport;

namespace {

constexpr Duration kReportInterval = Duration::Millis(1'000);
// Status reports travel in a freshness query. That query accepts data up to this age, which is so
// high that the upstream need not check its freshness.
constexpr Duration kUnboundedMaxAge = Duration::Millis(3'600'000);

// Returns an upper bound on the report's size as JSON, where an escaped character takes up to six
// bytes.
size_t MaxReportBytes(const ReplicaReport& report) {
  return 512 + 6 * (report.name.size() + report.upstream.size()) + report.prefix.size();
}

}  // namespace

bool Reporter::IsReportDue() { return port_.IsDue(next_report_at_); }

void Reporter::RecordOwnReport(ReplicaReport report, uint64_t read_count, uint64_t forward_count) {
  const uint64_t elapsed_ms = std::max<uint64_t>(report.uptime_ms - own_report_.uptime_ms, 1);
  const auto per_second = [elapsed_ms](uint64_t count) {
    return (count * 1'000 + elapsed_ms / 2) / elapsed_ms;
  };
  report.reads_per_second = per_second(read_count - std::exchange(last_read_count_, read_count));
  report.forwarded_per_second =
      std::min(per_second(forward_count - std::exchange(last_forward_count_, forward_count)),
               report.reads_per_second);
  own_report_ = std::move(report);
  reports_.Add(port_.now(), {own_report_});
  if (is_signing_off_) protocol::MarkAsShutdownNotice(&own_report_);
  next_report_at_ = is_signing_off_ ? Time::Never() : port_.now() + kReportInterval;
  port_.WakeAt(next_report_at_);
}

// Sends the status reports, as a field of a freshness query.
void Reporter::SendReports(Upstream* upstream, uint64_t max_line_bytes) {
  size_t bytes = 2 * MaxReportBytes(own_report_);  // doubled to allow for the rest of the request
  // A reply that was due on another connection may never come.
  if (upstream->connection(Channel::kControl) != pending_connection_) pending_request_id_ = 0;
  if (pending_request_id_ != 0 || bytes > max_line_bytes) return;
  protocol::FeedRequest request{.kind = protocol::FeedRequest::Kind::kFreshness,
                                .prefix = own_report_.prefix,
                                .max_age = kUnboundedMaxAge,
                                .reports = {own_report_}};
  std::vector<ReplicaReport> downstream_reports = reports_.List(port_.now());
  std::erase_if(downstream_reports, [this](const ReplicaReport& entry) {
    return entry.incarnation == own_report_.incarnation;
  });
  // Put the longest-running replicas first, in case not all reports fit. Otherwise a new replica
  // could displace an older one, which would then look unresponsive to the upstream.
  std::ranges::stable_sort(downstream_reports, std::greater(), [](const ReplicaReport& entry) {
    return entry.uptime_ms + entry.reported_ms_ago;
  });
  const auto try_add = [&](const ReplicaReport& report) {
    bytes += MaxReportBytes(report);
    const bool fits =
        bytes <= max_line_bytes && request.reports.size() < protocol::kMaxReportsPerRequest;
    if (fits) request.reports.push_back(report);
    return fits;
  };
  for (const ReplicaReport& report : downstream_reports) {
    if (!report.is_silent && !try_add(report)) {
      server::CountAsUnlisted(report, &request.reports.front());
    }
  }
  while (!queued_sign_offs_.empty() && try_add(queued_sign_offs_.front())) {
    queued_sign_offs_.pop_front();
  }
  for (const ReplicaReport& report : downstream_reports) {
    if (report.is_silent) try_add(report);
  }
  pending_request_id_ = upstream->Send(Channel::kControl, {.body = std::move(request)});
  pending_connection_ = upstream->connection(Channel::kControl);
}

void Reporter::QueueSignOffs(const std::vector<ReplicaReport>& reports) {
  for (const ReplicaReport& report : reports) {
    if (!protocol::IsShutdownNotice(report) ||
        queued_sign_offs_.size() >= protocol::kMaxStoredReports) {
      continue;
    }
    queued_sign_offs_.push_back({.name = report.name,
                                 .incarnation = report.incarnation,
                                 .uptime_ms = report.uptime_ms,
                                 .reported_ms_ago = report.reported_ms_ago,
                                 .is_silent = true});
  }
}

void Reporter::SignOff() {
  if (std::exchange(is_signing_off_, true)) return;
  next_report_at_ = port_.now();
  pending_request_id_ = 0;
}

bool Reporter::TryHandleReply(const UpstreamReply& input) {
  if (input.reply.to.msg_id != pending_request_id_) return false;
  pending_request_id_ = 0;
  if (const auto* const ok = std::get_if<protocol::FreshnessOk>(&input.reply.body)) {
    upstream_index_ = ok->position.index;
  }
  return true;
}

void Reporter::OnUpstreamChanged() {
  pending_request_id_ = 0;
  upstream_index_ = 0;
}

}  // namespace tidemark::replica
