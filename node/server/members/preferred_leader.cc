#include "node/server/members/preferred_leader.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

constexpr Duration kBetweenChecks = Duration::Millis(500);
constexpr Duration kKeepsUpFor = Duration::Millis(10'000);
constexpr Duration kFirstHold = Duration::Millis(45'000);
constexpr Duration kOperatorsHold = Duration::Millis(600'000);
constexpr Duration kShortTerm = Duration::Millis(300'000);
constexpr Duration kLongestBackoff = Duration::Millis(3'600'000);
constexpr int64_t kBackoffFactor = 4;

Duration BackedOff(Duration first, size_t attempts) {
  return ExponentialBackoff(first, kLongestBackoff, attempts, kBackoffFactor);
}

}  // namespace

bool PreferredLeader::IsPreferred(const NodeId& name) const {
  return std::ranges::count(names(), name) > 0;
}

// Restarts the timers after a change of leader. A node that took over by a transfer keeps the
// leadership for a while. An operator, a different preference list or a full disk may have caused
// the transfer, so it should not be undone at once.
void PreferredLeader::LeaderChanged() {
  if (names().empty()) return;
  const Time now = node_.now();
  check_at_ = now + kBetweenChecks;
  leader_since_ = now;
  if (!node_.leads()) return;
  attempts_in_term_ = 0;
  // After an ordinary election, shorten the wait before the next leadership transfer. The wait
  // guards against nodes with conflicting preferences passing the leadership back and forth, and an
  // election is no sign of that.
  if (!node_.raft().took_over()) retry_at_ = std::min(retry_at_, now + kFirstHold);
  const Duration remembered = BackedOff(kFirstHold, recent_attempts_) * kBackoffFactor;
  if (now > attempted_at_ + remembered) recent_attempts_ = 0;
  held_until_ = now;
  if (!node_.raft().took_over()) return;
  const Duration at_least = boot_ids_.empty() ? Duration() : kOperatorsHold;
  held_until_ = now + std::max(at_least, BackedOff(kFirstHold, recent_attempts_));
  failures_.clear();  // the last term was ended on purpose, not by a failure
}

// Lifts the delays on leadership transfers to a preferred peer that has restarted. The leadership
// was probably moved away for that restart, which may also have cured a slow disk.
void PreferredLeader::Connected(const NodeId& peer, raft::BootId boot_id) {
  if (boot_id && std::exchange(boot_ids_[peer], boot_id) == boot_id) return;
  if (!IsPreferred(peer)) return;
  if (boot_id && node_.now() < held_until_) retry_at_ = Time();
  held_until_ = Time();
  failures_.erase(peer);
}

// Notes a leadership transfer to `peer` when `peer` requests votes, so that further transfers to it
// back off. A peer with a slow disk may depose the leader and yet never lead. All voters see the
// request, so the next leader knows of the attempt.
void PreferredLeader::AskedForVote(const NodeId& peer, const raft::RequestVote& request) {
  if (request.election_kind != raft::ElectionKind::kTransfer || !boot_ids_.contains(peer)) return;
  Failures& failures = failures_[peer];
  if (std::exchange(failures.last_term, request.term) == request.term) return;
  failures.avoid_until = node_.now() + BackedOff(kFirstHold, failures.count++);
}

void PreferredLeader::PassDeadlines() {
  const Time now = node_.now();
  check_at_ = now + kBetweenChecks;
  ReportUnknownNames();
  if (now >= leader_since_ + kShortTerm) failures_.erase(node_.leader());
  if (!node_.leads() || IsPreferred(node_.self()) || node_.raft().transfers()) return;
  if (now < held_until_ || now < retry_at_) return;
  const std::vector<NodeId> candidates = Candidates();
  if (candidates.empty()) return;
  if (!log_.HandOver(candidates[attempts_in_term_++ % candidates.size()])) return;
  attempted_at_ = now;
  retry_at_ = now + BackedOff(raft::kBetweenTransfers, recent_attempts_++);
}

std::vector<NodeId> PreferredLeader::Candidates() const {
  std::vector<NodeId> candidates;
  for (const NodeId& name : names()) {
    const auto failures = failures_.find(name);
    if (failures != failures_.end() && node_.now() < failures->second.avoid_until) continue;
    for (const raft::Progress& peer : node_.raft().peers()) {
      const bool keeps_up = node_.options().raft.heartbeat * peer.heartbeats_near() >= kKeepsUpFor;
      if (peer.peer().id == name && keeps_up && node_.raft().Counts(peer))
        candidates.push_back(name);
    }
  }
  return candidates;
}

void PreferredLeader::ReportUnknownNames() {
  // Report nothing until this node has caught up, because until then it passes through old
  // configurations.
  const raft::Configuration* const configuration = node_.log().configuration();
  if (configuration == nullptr || !node_.raft().was_up_to_date()) return;
  for (const NodeId& name : names()) {
    const raft::ConfiguredMember* const member = configuration->Find(name);
    if (member != nullptr && member->votes()) {
      reported_.erase(name);
    } else if (reported_.insert(name).second) {
      events_.Report(PreferredLeaderIsNoVoter{name});
    }
  }
}

}  // namespace tidemark::server
