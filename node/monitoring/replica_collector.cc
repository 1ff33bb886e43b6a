#include "node/monitoring/replica_collector.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <utility>

#include "common/base/byte_fields.h"
#include "common/net/clock.h"
#include "node/server/feeds/reports.h"
#include "protocol/feed_fields.h"
#include "protocol/replica_tree/replica_tree.h"

namespace tidemark::monitoring {
namespace {

using protocol::ReplicaReport;

constexpr std::string_view kReportsQuestion = "?replicas";
constexpr std::string_view kReportsAnswer = "=replicas";
// A member drops notes that are longer, or more frequent.
constexpr size_t kMaxReportsNote = size_t{64} << 10;
constexpr Duration kBetweenRounds = Duration::Millis(500);
// For two round trips of up to a second.
constexpr Duration kRoundTimeout = Duration::Millis(2'500);

// Reports that do not fit become totals. Those of replicas that are in trouble are kept longest.
std::string EncodeReports(std::vector<ReplicaReport> reports) {
  std::stable_partition(reports.begin(), reports.end(), [](const ReplicaReport& one) {
    return protocol::ReplicaState(one) != "ok";
  });
  // Many replicas that were killed must not crowd out the living ones.
  constexpr size_t kSilentBeforeLiving = 16;
  std::set<Incarnation> first_silent;
  for (const ReplicaReport& one : reports) {
    if (one.silent && first_silent.size() < kSilentBeforeLiving)
      first_silent.insert(one.incarnation);
  }
  std::stable_partition(reports.begin(), reports.end(), [&](const ReplicaReport& one) {
    return !one.silent || first_silent.contains(one.incarnation);
  });
  // The first one gets the totals, which would not count if it were silent.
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
    pending_[member] = Awaits::kMetrics;
    node_.send_note(member, "");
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
  const bool has_reports = note.starts_with(kReportsAnswer);
  const auto asked = pending_.find(peer);
  if (note.empty() || asked == pending_.end()) return has_reports;
  if (!has_reports && note.ends_with(kOffersReports)) {
    if (std::exchange(asked->second, Awaits::kReports) == Awaits::kMetrics)
      node_.send_note(peer, std::string(kReportsQuestion));
    return false;
  }
  if (!has_reports || !DecodeReports(note, &collected_->reports))
    collected_->unanswered.push_back(peer);
  pending_.erase(asked);
  if (pending_.empty()) FinishRound();
  return has_reports;
}

void ReplicaCollector::FinishRound() {
  for (const auto& [member, awaits] : std::exchange(pending_, {}))
    collected_->unanswered.push_back(member);
  for (const OnReports& done : std::exchange(waiting_, {})) done(collected_);
}

}  // namespace tidemark::monitoring
