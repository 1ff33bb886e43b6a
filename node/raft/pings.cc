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
constexpr uint64_t kLongOnTheWire = uint64_t{64} << 10;
// After a peer has sent no AppendReply for this long, its pongs no longer keep the leader from
// stepping down.
constexpr Duration kOnlyPongs = Duration::Millis(20'000);
constexpr int64_t kFarQuicker = 10;

}  // namespace

// Adapts the leader's timeout to the round trips of pings, using one sample per peer and call. A
// sample is discarded if the next one is far shorter, because it then reflects an outage.
void Raft::AdaptTimeout(Time now) {
  auto& leader = std::get<Leader>(role_);
  for (Progress& peer : leader.peers) {
    const Duration next = std::exchange(peer.pings().round_trip, Duration());
    const Duration took = std::exchange(peer.pings().round_trip_before, next);
    const bool was_outage = next > Duration() && next * kFarQuicker < took;
    if (!was_outage && AffectsTimeouts(peer.peer())) timeouts_.RoundTripTook(now, took);
  }
  leader.timeout = timeouts_.ForSilence(now).max;
  leader.quorum_deadline.reset();
  ReportTimeouts(now);
}

// Returns whether the peer's latency affects the timeouts. It does for voters. It also does for
// learners that are to be promoted, so that the timeouts are long enough once their replies are
// needed.
bool Raft::AffectsTimeouts(const Member& peer) const {
  const auto* const leader = std::get_if<Leader>(&role_);
  const WantedMember* const wanted =
      leader != nullptr && leader->wanted ? leader->wanted->Find(peer.id) : nullptr;
  if (wanted != nullptr && wanted->role == MemberRole::kVoter) return true;
  return log_.configuration() != nullptr && voter_set().Has(peer);
}

// Returns how long the leader waits for an acknowledgement before it considers `peer` absent or
// lagging.
Duration Raft::AckTimeoutFor(Time now, const Progress& peer) const {
  return std::max(timeouts_.ForDurableReply(now).max, peer.pings().ack_timeout);
}

// Decides which peers to ping. Called with each heartbeat, before its round begins.
void Raft::PlanPings(Time now) {
  auto& leader = std::get<Leader>(role_);
  // If the timeout is lengthened, ping all peers, so that they lengthen theirs too.
  const bool all = timeouts_.SilenceIsLengthened(now);
  for (Progress& peer : leader.peers) {
    const Index has = std::max(peer.match_index(), log_.base().index);
    const bool late = peer.pings().answered_round < peer.pings().awaited_round;
    if (!late) peer.pings().ack_timeout = Duration();
    peer.pings().due = !peer.lost_entry() && (all || late || log_.BytesAfter(has) > kLongOnTheWire);
  }
}

void Raft::SendPing(const Progress& peer) {
  const Time now = LastHeartbeat();
  Send(peer.peer(), Ping{hard_state_.term, identity_.boot_id, now, timeouts_.round_trip(now)},
       &ready_.send_now);
}

// Answers a leader's Ping. A Ping from an older term is ignored; its sender learns the newer term
// from the reply to its heartbeat. All Pings are ignored once a leader's log has contradicted this
// node's committed entries, because this node cannot follow that leader.
void Raft::HandlePing(Time now, const Header& header, const Ping& ping) {
  if (ping.term < hard_state_.term || contradicted_) return;
  timeouts_.RoundTripTook(now, ping.round_trip);
  auto* const follower = std::get_if<Follower>(&role_);
  const bool follows = follower != nullptr && ping.term == hard_state_.term &&
                       follower->leader == header.from.id &&
                       follower->election_deadline != Time::Never();
  if (follows && !timeouts_.SilenceIsLengthened(now)) {
    // Shift the election deadline without drawing a new random timeout, so that pings do not change
    // the random sequence of a seeded run.
    const Time sticky_until = std::max(follower->sticky_until, now + options_.election_timeout_min);
    follower->election_deadline =
        sticky_until + (follower->election_deadline - follower->sticky_until);
    follower->sticky_until = sticky_until;
  } else if (!AcceptLeader(now, header, ping.term)) {
    return;
  }
  Send(header.from, Pong{ping.term, ping.boot_id, ping.sent_at, timeouts_.sync(now)},
       &ready_.send_now);
  ReportTimeouts(now);
}

void Raft::HandlePong(Time now, const Header& header, const Pong& pong) {
  if (pong.boot_id != identity_.boot_id || pong.sent_at > now) return;
  if (AffectsTimeouts(header.from)) {
    timeouts_.PeersSyncTook(now, pong.sync);
    // If no leader is known, record the round trip here: this node may have stepped down because
    // this Pong was late.
    if (leader().empty()) timeouts_.RoundTripTook(now, now - pong.sent_at);
  }
  if (!leads() || pong.term != hard_state_.term) return;
  Progress* const peer = FindPeer(header.from.id);
  if (peer == nullptr || peer->peer() != header.from) return;
  peer->pings().round_trip = now - pong.sent_at;
  peer->pings().ack_timeout = timeouts_.ForDurableReplyOf(now - pong.sent_at, pong.sync);
  if (now >= peer->last_answered() + kOnlyPongs) return;
  peer->Followed(pong.sent_at);
  std::get<Leader>(role_).quorum_deadline.reset();
}

void Raft::SyncTook(Time now, Duration took) {
  timeouts_.SyncTook(now, took);
  ReportTimeouts(now);
}

void Raft::ReportTimeouts(Time now) {
  // Report nothing if this node is a majority by itself, because it waits for no other node.
  if (alone()) return;
  if (std::optional<Event> event = timeouts_.TakeEvent(now)) Report(*std::move(event));
}

}  // namespace tidemark::raft
