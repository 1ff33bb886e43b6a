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

constexpr std::string_view kReportsQuestion = "?replicas";
constexpr std::string_view kReportsAnswer = "=replicas";
// Limits on the size and frequency of the messages that carry replica reports, because members drop
// monitoring messages that are too long or too frequent.
constexpr size_t kMaxReportsNote = size_t{64} << 10;
constexpr Duration kBetweenRounds = Duration::Millis(500);
constexpr Duration kRoundTimeout = Duration::Millis(2'500);

// Encodes `reports` as one message of limited size. Reports that do not fit are merged into totals.
// Unhealthy replicas have priority for the space, within the limit kSilentBeforeLiving.
std::string EncodeReports(std::vector<ReplicaReport> reports) {
  std::stable_partition(reports.begin(), reports.end(), [](const ReplicaReport& one) {
    return protocol::ReplicaState(one) != "ok";
  });
  // At most this many unresponsive replicas get priority, so that they cannot crowd the live ones
  // out of the message.
  constexpr size_t kSilentBeforeLiving = 16;
  std::set<Incarnation> first_silent;
  for (const ReplicaReport& one : reports) {
    if (one.silent && first_silent.size() < kSilentBeforeLiving)
      first_silent.insert(one.incarnation);
  }
  std::stable_partition(reports.begin(), reports.end(), [&](const ReplicaReport& one) {
    return !one.silent || first_silent.contains(one.incarnation);
  });
  // Move a live replica's report to the front. The totals of the omitted reports are added to the
  // first one, and would be ignored if that replica were unresponsive.
  const auto alive = std::ranges::find(reports, false, &ReplicaReport::silent);
  if (alive != reports.end()) std::rotate(reports.begin(), alive, alive + 1);
  for (;;) {
    std::string note(kReportsAnswer);
    ByteWriter bytes(&note);
    ByteFieldWriter(&bytes).List("reports", reports, 0, protocol::kMaxKeptReports);
    if (note.size() <= kMaxReportsNote || reports.size() == 1) return note;
    const size_t kept = std::max<size_t>(1, reports.size() * kMaxReportsNote / note.size());
    for (; reports.size() > kept; reports.pop_back())
      server::CountAsUnlisted(reports.back(), &reports.front());
  }
}

bool DecodeReports(std::string_view note, std::vector<ReplicaReport>* all) {
  ByteReader bytes(note.substr(kReportsAnswer.size()));
  std::vector<ReplicaReport> reports;
  ByteFieldReader(&bytes).List("reports", reports, 0, protocol::kMaxKeptReports);
  if (bytes.ok()) std::ranges::move(reports, std::back_inserter(*all));
  return bytes.ok();
}

}  // namespace

ReplicaCollector::ReplicaCollector(Node node) : node_(std::move(node)) {}

void ReplicaCollector::Collect(OnReports done) {
  const Time now = net::Now();
  if (waiting_.empty() && collected_ != nullptr && now < begun_at_ + kBetweenRounds)
    return done(collected_);
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  begun_at_ = now;
  collected_ = std::make_shared<CollectedReports>(CollectedReports{.reports = node_.own_reports()});
  for (const NodeId& member : node_.other_members()) {
    pending_.insert(member);
    node_.send_note(member, std::string(kReportsQuestion));
  }
  if (pending_.empty()) return FinishRound();
  node_.run_after(kRoundTimeout, [this, now] {
    if (begun_at_ == now) FinishRound();
  });
}

bool ReplicaCollector::HandleNote(const NodeId& peer, std::string_view note) {
  if (note == kReportsQuestion) {
    node_.send_note(peer, EncodeReports(node_.own_reports()));
    return true;
  }
  if (!note.starts_with(kReportsAnswer)) return false;
  if (pending_.erase(peer) == 0) return true;
  if (!DecodeReports(note, &collected_->reports)) collected_->unanswered.push_back(peer);
  if (pending_.empty()) FinishRound();
  return true;
}

void ReplicaCollector::FinishRound() {
  for (const NodeId& member : std::exchange(pending_, {})) collected_->unanswered.push_back(member);
  for (const OnReports& done : std::exchange(waiting_, {})) done(collected_);
}

}  // namespace tidemark::monitoring
