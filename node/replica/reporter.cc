#include "node/replica/reporter.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "protocol/replica_reports.h"

namespace tidemark::replica {

using protocol::ReplicaReport;

namespace {

constexpr Duration kBetweenReports = Duration::Millis(1'000);
// Status reports travel in a freshness query. That query accepts data up to this age, which is so
// high that the upstream need not check its freshness.
constexpr Duration kAnyFreshness = Duration::Millis(3'600'000);

// Returns an upper bound on the report's size as JSON, where an escaped character takes up to six
// bytes.
size_t BytesOf(const ReplicaReport& report) {
  return 512 + 6 * (report.name.size() + report.upstream.size()) + report.prefix.size();
}

}  // namespace

bool Reporter::IsDue() { return port_.IsDue(next_); }

void Reporter::Record(ReplicaReport own, uint64_t reads, uint64_t forwarded) {
  const uint64_t ms = std::max<uint64_t>(own.uptime_ms - own_.uptime_ms, 1);
  const auto rate = [ms](uint64_t count) { return (count * 1'000 + ms / 2) / ms; };
  own.reads_per_second = rate(reads - std::exchange(reads_, reads));
  own.forwarded_per_second =
      std::min(rate(forwarded - std::exchange(forwarded_, forwarded)), own.reads_per_second);
  own_ = std::move(own);
  reports_.Add(port_.now(), {own_});
  if (signs_off_) protocol::MakeSignOff(&own_);
  next_ = signs_off_ ? Time::Never() : port_.now() + kBetweenReports;
  port_.WakeAt(next_);
}

// Sends the status reports, as a field of a freshness query.
void Reporter::Send(Upstream* upstream, uint64_t max_line_bytes) {
  size_t bytes = 2 * BytesOf(own_);  // doubled to allow for the rest of the request
  if (request_ != 0 || bytes > max_line_bytes) return;
  protocol::FeedRequest request{.kind = protocol::FeedRequest::Kind::kFreshness,
                                .prefix = own_.prefix,
                                .max_age = kAnyFreshness,
                                .reports = {own_}};
  std::vector<ReplicaReport> below = reports_.List(port_.now());
  std::erase_if(below,
                [this](const ReplicaReport& one) { return one.incarnation == own_.incarnation; });
  // Put the longest-running replicas first, in case not all reports fit. Otherwise a new replica
  // could displace an older one, which would then look unresponsive to the upstream.
  std::ranges::stable_sort(below, std::greater(), [](const ReplicaReport& one) {
    return one.uptime_ms + one.reported_ms_ago;
  });
  const auto add = [&](const ReplicaReport& report) {
    bytes += BytesOf(report);
    const bool fits = bytes <= max_line_bytes && request.reports.size() < protocol::kMaxSentReports;
    if (fits) request.reports.push_back(report);
    return fits;
  };
  for (const ReplicaReport& report : below) {
    if (!report.silent && !add(report)) server::CountAsUnlisted(report, &request.reports.front());
  }
  while (!sign_offs_.empty() && add(sign_offs_.front())) sign_offs_.pop_front();
  for (const ReplicaReport& report : below) {
    if (report.silent) add(report);
  }
  request_ = upstream->Send(Lane::kControl, {.body = std::move(request)});
}

void Reporter::TakeSignOffs(const std::vector<ReplicaReport>& reports) {
  for (const ReplicaReport& report : reports) {
    if (!protocol::IsSignOff(report) || sign_offs_.size() >= protocol::kMaxKeptReports) continue;
    sign_offs_.push_back({.name = report.name,
                          .incarnation = report.incarnation,
                          .uptime_ms = report.uptime_ms,
                          .reported_ms_ago = report.reported_ms_ago,
                          .silent = true});
  }
}

void Reporter::SignOff() {
  if (std::exchange(signs_off_, true)) return;
  next_ = port_.now();
  request_ = 0;
}

bool Reporter::Handle(const UpstreamReply& input) {
  if (input.reply.to.request != request_) return false;
  request_ = 0;
  if (const auto* const ok = std::get_if<protocol::FreshnessOk>(&input.reply.body))
    upstream_index_ = ok->position.index;
  return true;
}

void Reporter::UpstreamChanged() {
  request_ = 0;
  upstream_index_ = 0;
}

}  // namespace tidemark::replica
