// Pings and pongs: liveness messages that bypass entries and disks, and the latencies that they
// measure (docs/internals/consensus.md, slow is not dead).
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// A peer with more unacknowledged bytes than this is pinged in advance, because a heartbeat queued
// behind them may be late.
constexpr uint64_t kPingThresholdBytes = uint64_t{64} << 10;
// After a peer has sent no AppendReply for this long, its pongs no longer keep the leader from
// stepping down.
constexpr Duration kMaxPongOnlyTime = Duration::Millis(20'000);
constexpr int64_t kOutageRoundTripRatio = 10;

}  // namespace

// Adapts the leader's timeout to the round trips of pings, using one sample per peer and call. A
// sample is discarded if the next one is far shorter, because it then reflects an outage.
void Raft::AdaptQuorumTimeout(Time now) {
  auto& leader = std::get<Leader>(role_);
  for (Progress& peer : leader.peers) {
    const Duration latest_round_trip = std::exchange(peer.ping_state().round_trip, Duration());
    const Duration sample = std::exchange(peer.ping_state().previous_round_trip, latest_round_trip);
    const bool was_outage =
        latest_round_trip > Duration() && latest_round_trip * kOutageRoundTripRatio < sample;
    if (!was_outage && AffectsTimeouts(peer.member())) timeouts_.RecordRoundTrip(now, sample);
  }
  leader.quorum_timeout = timeouts_.ContactTimeout(now).max;
  leader.quorum_deadline.reset();
  ReportTimeouts(now);
}

// Returns whether the peer's latency affects the timeouts. It does for voters. It also does for
// learners that are to be promoted, so that the timeouts are long enough once their replies are
// needed.
bool Raft::AffectsTimeouts(const Member& peer) const {
  const auto* const leader = std::get_if<Leader>(&role_);
  const TargetMember* const target = leader != nullptr && leader->target_membership
                                         ? leader->target_membership->Find(peer.id)
                                         : nullptr;
  if (target != nullptr && target->role == MemberRole::kVoter) return true;
  return log_.configuration() != nullptr && voter_set().Contains(peer);
}

// Returns how long the leader waits for an acknowledgement before it considers `peer` absent or
// lagging.
Duration Raft::AckTimeoutFor(Time now, const Progress& peer) const {
  return std::max(timeouts_.DurableReplyTimeout(now).max, peer.ping_state().ack_timeout);
}

// Decides which peers to ping. Called with each heartbeat, before its round begins.
void Raft::SchedulePings(Time now) {
  auto& leader = std::get<Leader>(role_);
  // If the timeout is raised, ping all peers, so that they raise theirs too.
  const bool should_ping_all = timeouts_.IsContactTimeoutRaised(now);
  for (Progress& peer : leader.peers) {
    const Index match_index = std::max(peer.match_index(), log_.base().index);
    const bool is_late = peer.ping_state().last_replied_round < peer.ping_state().last_sent_round;
    if (!is_late) peer.ping_state().ack_timeout = Duration();
    peer.ping_state().is_ping_due =
        !peer.lost_entry() &&
        (should_ping_all || is_late || log_.BytesAfter(match_index) > kPingThresholdBytes);
  }
}

void Raft::SendPing(const Progress& peer) {
  const Time now = LastHeartbeatTime();
  Send(peer.member(), Ping{hard_state_.term, identity_.boot_id, now, timeouts_.round_trip(now)},
       &ready_.immediate_messages);
}

// Answers a leader's Ping. A Ping from an older term is ignored; its sender learns the newer term
// from the reply to its heartbeat. All Pings are ignored once a leader's log has contradicted this
// node's committed entries, because this node cannot follow that leader.
void Raft::HandlePing(Time now, const Header& header, const Ping& ping) {
  if (ping.term < hard_state_.term || was_commit_contradicted_) return;
  timeouts_.RecordRoundTrip(now, ping.round_trip);
  auto* const follower = std::get_if<Follower>(&role_);
  const bool is_from_leader = follower != nullptr && ping.term == hard_state_.term &&
                              follower->leader == header.from.id &&
                              follower->election_deadline != Time::Never();
  if (is_from_leader && !timeouts_.IsContactTimeoutRaised(now)) {
    // Shift the election deadline without drawing a new random timeout, so that pings do not change
    // the random sequence of a seeded run.
    const Time refuse_votes_until =
        std::max(follower->refuse_votes_until, now + options_.election_timeout_min);
    follower->election_deadline =
        refuse_votes_until + (follower->election_deadline - follower->refuse_votes_until);
    follower->refuse_votes_until = refuse_votes_until;
  } else if (!AcceptLeader(now, header, ping.term)) {
    return;
  }
  Send(header.from, Pong{ping.term, ping.boot_id, ping.sent_at, timeouts_.sync_latency(now)},
       &ready_.immediate_messages);
  ReportTimeouts(now);
}

void Raft::HandlePong(Time now, const Header& header, const Pong& pong) {
  if (pong.boot_id != identity_.boot_id || pong.sent_at > now) return;
  if (AffectsTimeouts(header.from)) {
    timeouts_.RecordPeerSync(now, pong.sync_latency);
    // If no leader is known, record the round trip here: this node may have stepped down because
    // this Pong was late.
    if (leader().empty()) timeouts_.RecordRoundTrip(now, now - pong.sent_at);
  }
  if (!is_leader() || pong.term != hard_state_.term) return;
  Progress* const peer = FindPeer(header.from.id);
  if (peer == nullptr || peer->member() != header.from) return;
  peer->ping_state().round_trip = now - pong.sent_at;
  peer->ping_state().ack_timeout =
      timeouts_.MaxDurableReplyTimeout(now - pong.sent_at, pong.sync_latency);
  if (now >= peer->last_reply_at() + kMaxPongOnlyTime) return;
  peer->OnLeadershipConfirmed(pong.sent_at);
  std::get<Leader>(role_).quorum_deadline.reset();
}

void Raft::RecordSyncLatency(Time now, Duration duration) {
  timeouts_.RecordOwnSync(now, duration);
  ReportTimeouts(now);
}

void Raft::ReportTimeouts(Time now) {
  // Report nothing if this node is a majority by itself, because it waits for no other node.
  if (is_sole_voter()) return;
  if (std::optional<Event> event = timeouts_.TakeEvent(now)) ReportEvent(*std::move(event));
}

}  // namespace tidemark::raft
