#include "node/monitoring/replica_collector.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <utility>

#include "common/base/byte_fields.h"
#include "common/net/clock.h"
#include "node/server/feeds/replica_reports.h"
#include "protocol/feed_fields.h"
#include "protocol/replica_tree/replica_tree.h"

namespace tidemark::monitoring {
namespace {

using protocol::ReplicaReport;

constexpr std::string_view kReportsRequestNote = "?replicas";
constexpr std::string_view kReportsReplyPrefix = "=replicas";
// Limits on the size and frequency of the messages that carry replica reports, because members drop
// monitoring messages that are too long or too frequent.
constexpr size_t kMaxReportsNoteBytes = size_t{64} << 10;
constexpr Duration kMinRoundInterval = Duration::Millis(500);
constexpr Duration kRoundTimeout = Duration::Millis(2'500);

// Encodes `reports` as one message of limited size. Reports that do not fit are merged into totals.
// Unhealthy replicas have priority for the space, within the limit kMaxPrioritizedSilent.
std::string EncodeReports(std::vector<ReplicaReport> reports) {
  std::ranges::stable_partition(reports, [](const ReplicaReport& report) {
    return protocol::ReplicaStateName(report) != "ok";
  });
  // At most this many unresponsive replicas get priority, so that they cannot crowd the live ones
  // out of the message.
  constexpr size_t kMaxPrioritizedSilent = 16;
  std::set<Incarnation> prioritized_silent;
  for (const ReplicaReport& report : reports) {
    if (report.is_silent && prioritized_silent.size() < kMaxPrioritizedSilent) {
      prioritized_silent.insert(report.incarnation);
    }
  }
  std::ranges::stable_partition(reports, [&](const ReplicaReport& report) {
    return !report.is_silent || prioritized_silent.contains(report.incarnation);
  });
  // Move a live replica's report to the front. The totals of the omitted reports are added to the
  // first one, and would be ignored if that replica were unresponsive.
  const auto live_report = std::ranges::find(reports, false, &ReplicaReport::is_silent);
  if (live_report != reports.end()) std::rotate(reports.begin(), live_report, live_report + 1);
  for (;;) {
    std::string note(kReportsReplyPrefix);
    ByteWriter bytes(&note);
    ByteFieldWriter(&bytes).List("reports", reports, 0, protocol::kMaxStoredReports);
    if (note.size() <= kMaxReportsNoteBytes || reports.size() == 1) return note;
    const size_t num_to_keep =
        std::max<size_t>(1, reports.size() * kMaxReportsNoteBytes / note.size());
    for (; reports.size() > num_to_keep; reports.pop_back()) {
      server::CountAsUnlisted(reports.back(), &reports.front());
    }
  }
}

bool DecodeReports(std::string_view note, std::vector<ReplicaReport>* out) {
  ByteReader bytes(note.substr(kReportsReplyPrefix.size()));
  std::vector<ReplicaReport> reports;
  ByteFieldReader(&bytes).List("reports", reports, 0, protocol::kMaxStoredReports);
  if (bytes.ok()) std::ranges::move(reports, std::back_inserter(*out));
  return bytes.ok();
}

}  // namespace

ReplicaCollector::ReplicaCollector(NodeHooks hooks) : hooks_(std::move(hooks)) {}

void ReplicaCollector::Collect(ReportsCallback on_done) {
  const Time now = net::Now();
  if (callbacks_.empty() && collected_reports_ != nullptr &&
      now < round_started_at_ + kMinRoundInterval) {
    return on_done(collected_reports_);
  }
  callbacks_.push_back(std::move(on_done));
  if (callbacks_.size() > 1) return;
  round_started_at_ = now;
  collected_reports_ =
      std::make_shared<CollectedReports>(CollectedReports{.reports = hooks_.own_reports()});
  for (const NodeId& member : hooks_.other_members()) {
    pending_members_.insert(member);
    hooks_.send_note(member, std::string(kReportsRequestNote));
  }
  if (pending_members_.empty()) return FinishRound();
  hooks_.run_after(kRoundTimeout, [this, now] {
    if (round_started_at_ == now) FinishRound();
  });
}

bool ReplicaCollector::HandleNote(const NodeId& peer, std::string_view note) {
  if (note == kReportsRequestNote) {
    hooks_.send_note(peer, EncodeReports(hooks_.own_reports()));
    return true;
  }
  if (!note.starts_with(kReportsReplyPrefix)) return false;
  if (pending_members_.erase(peer) == 0) return true;
  if (!DecodeReports(note, &collected_reports_->reports)) {
    collected_reports_->unanswered_members.push_back(peer);
  }
  if (pending_members_.empty()) FinishRound();
  return true;
}

void ReplicaCollector::FinishRound() {
  for (const NodeId& member : std::exchange(pending_members_, {})) {
    collected_reports_->unanswered_members.push_back(member);
  }
  for (const ReportsCallback& on_done : std::exchange(callbacks_, {})) on_done(collected_reports_);
}

}  // namespace tidemark::monitoring
