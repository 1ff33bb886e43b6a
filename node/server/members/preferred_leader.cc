#include "node/server/members/preferred_leader.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

constexpr Duration kPreferenceCheckInterval = Duration::Millis(500);
constexpr Duration kMinCaughtUpTime = Duration::Millis(10'000);
constexpr Duration kInitialBackoff = Duration::Millis(45'000);
constexpr Duration kTenureAfterTransfer = Duration::Millis(600'000);
constexpr Duration kMinSuccessfulTenure = Duration::Millis(300'000);
constexpr Duration kMaxBackoff = Duration::Millis(3'600'000);
constexpr int64_t kBackoffFactor = 4;

Duration BackoffAfter(Duration initial_backoff, size_t attempts) {
  return ExponentialBackoff(initial_backoff, kMaxBackoff, attempts, kBackoffFactor);
}

}  // namespace

bool PreferredLeader::IsPreferred(const NodeId& name) const {
  return std::ranges::count(preferred_names(), name) > 0;
}

// Restarts the timers after a change of leader. A node that took over by a transfer keeps the
// leadership for a while. An operator, a different preference list or a full disk may have caused
// the transfer, so it should not be undone at once.
void PreferredLeader::OnLeaderChanged() {
  if (preferred_names().empty()) return;
  const Time now = node_.now();
  next_check_at_ = now + kPreferenceCheckInterval;
  leader_since_ = now;
  if (!node_.is_leader()) return;
  attempts_in_term_ = 0;
  // After an ordinary election, shorten the wait before the next leadership transfer. The wait
  // guards against nodes with conflicting preferences passing the leadership back and forth, and an
  // election is no sign of that.
  if (!node_.raft().was_elected_by_transfer()) {
    retry_at_ = std::min(retry_at_, now + kInitialBackoff);
  }
  const Duration backoff_reset_time =
      BackoffAfter(kInitialBackoff, recent_attempt_count_) * kBackoffFactor;
  if (now > last_attempt_at_ + backoff_reset_time) recent_attempt_count_ = 0;
  keep_leadership_until_ = now;
  if (!node_.raft().was_elected_by_transfer()) return;
  const Duration min_tenure = peer_boot_ids_.empty() ? Duration() : kTenureAfterTransfer;
  keep_leadership_until_ =
      now + std::max(min_tenure, BackoffAfter(kInitialBackoff, recent_attempt_count_));
  failed_transfers_.clear();  // the last term was ended on purpose, not by a failure
}

// Lifts the delays on leadership transfers to a preferred peer that has restarted. The leadership
// was probably moved away for that restart, which may also have cured a slow disk.
void PreferredLeader::OnPeerConnected(const NodeId& peer, raft::BootId boot_id) {
  if (boot_id && std::exchange(peer_boot_ids_[peer], boot_id) == boot_id) return;
  if (!IsPreferred(peer)) return;
  if (boot_id && node_.now() < keep_leadership_until_) retry_at_ = Time();
  keep_leadership_until_ = Time();
  failed_transfers_.erase(peer);
}

// Records a leadership transfer to `peer` when `peer` requests votes, so that further transfers to
// it back off. A peer with a slow disk may depose the leader and yet never lead. All voters see the
// request, so the next leader knows of the attempt.
void PreferredLeader::OnVoteRequested(const NodeId& peer, const raft::RequestVote& request) {
  if (request.election_kind != raft::ElectionKind::kTransfer || !peer_boot_ids_.contains(peer)) {
    return;
  }
  FailedTransfers& failures = failed_transfers_[peer];
  if (std::exchange(failures.last_term, request.term) == request.term) return;
  failures.avoid_until = node_.now() + BackoffAfter(kInitialBackoff, failures.count++);
}

void PreferredLeader::ProcessTimeouts() {
  const Time now = node_.now();
  next_check_at_ = now + kPreferenceCheckInterval;
  ReportNonVoters();
  if (now >= leader_since_ + kMinSuccessfulTenure) failed_transfers_.erase(node_.leader());
  if (!node_.is_leader() || IsPreferred(node_.self()) || node_.raft().is_transferring()) return;
  if (now < keep_leadership_until_ || now < retry_at_) return;
  const std::vector<NodeId> candidates = EligibleTargets();
  if (candidates.empty()) return;
  if (!log_port_.StartLeadershipTransfer(candidates[attempts_in_term_++ % candidates.size()])) {
    return;
  }
  last_attempt_at_ = now;
  retry_at_ = now + BackoffAfter(raft::kTransferRetryInterval, recent_attempt_count_++);
}

std::vector<NodeId> PreferredLeader::EligibleTargets() const {
  std::vector<NodeId> candidates;
  for (const NodeId& name : preferred_names()) {
    const auto failures = failed_transfers_.find(name);
    if (failures != failed_transfers_.end() && node_.now() < failures->second.avoid_until) continue;
    for (const raft::Progress& peer : node_.raft().peers()) {
      const bool has_kept_up =
          node_.options().raft.heartbeat * peer.caught_up_heartbeats() >= kMinCaughtUpTime;
      if (peer.member().id == name && has_kept_up && node_.raft().CountsTowardQuorum(peer)) {
        candidates.push_back(name);
      }
    }
  }
  return candidates;
}

void PreferredLeader::ReportNonVoters() {
  // Report nothing until this node has caught up, because until then it passes through old
  // configurations.
  const raft::Configuration* const configuration = node_.log().configuration();
  if (configuration == nullptr || !node_.raft().was_up_to_date()) return;
  for (const NodeId& name : preferred_names()) {
    const raft::ConfiguredMember* const member = configuration->Find(name);
    if (member != nullptr && member->is_voter()) {
      reported_non_voters_.erase(name);
    } else if (reported_non_voters_.insert(name).second) {
      event_port_.Report(PreferredLeaderNotVoter{name});
    }
  }
}

}  // namespace tidemark::server
