// Signs of life that wait neither for entries nor for disks, and what they measure
// (docs/internals/consensus.md, slow is not dead).
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// A heartbeat behind this many bytes may be late, even before anything else has been.
constexpr uint64_t kLongOnTheWire = uint64_t{64} << 10;
// A peer that answers nothing but pings for this long no longer keeps its leader from stepping
// down.
constexpr Duration kOnlyPongs = Duration::Millis(20'000);
constexpr int64_t kFarQuicker = 10;

}  // namespace

// Called at each deadline of the leader. After an outage many Pongs arrive at once, and only the
// last one says how fast the link is. So the latest one counts, and only if the next is not far
// quicker.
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

// Elections wait for voters only, so a distant learner does not delay them. One that is to be
// promoted counts already, or the leader could step down as soon as it needs its answers.
bool Raft::AffectsTimeouts(const Member& peer) const {
  const auto* const leader = std::get_if<Leader>(&role_);
  const WantedMember* const wanted =
      leader != nullptr && leader->wanted ? leader->wanted->Find(peer.id) : nullptr;
  if (wanted != nullptr && wanted->role == MemberRole::kVoter) return true;
  return log_.configuration() != nullptr && voter_set().Has(peer);
}

// How long the leader waits for an acknowledgement before it takes `peer` for absent or behind.
Duration Raft::AckTimeoutFor(Time now, const Progress& peer) const {
  return std::max(timeouts_.ForDurableReply(now).max, peer.pings().ack_timeout);
}

// Called with each heartbeat, before its round begins.
void Raft::PlanPings(Time now) {
  if (!rules_.pings_late_peers) return;
  auto& leader = std::get<Leader>(role_);
  // Pings also tell the others to wait longer.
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

// The leader of an older term learns the newer one from the answer to its heartbeat. A node that
// has been contradicted will never take this leader's entries.
void Raft::HandlePing(Time now, const Header& header, const Ping& ping) {
  if (ping.term < hard_state_.term || contradicted_) return;
  timeouts_.RoundTripTook(now, ping.round_trip);
  auto* const follower = std::get_if<Follower>(&role_);
  const bool follows = follower != nullptr && ping.term == hard_state_.term &&
                       follower->leader == header.from.id &&
                       follower->election_deadline != Time::Never();
  if (follows && !timeouts_.SilenceIsLengthened(now)) {
    // No new timeout is drawn, so that pings do not change which run a seed leads to.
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
    // This node may have stepped down because the Pong was late.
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
  // A node that is alone waits for nobody.
  if (alone()) return;
  if (std::optional<Event> event = timeouts_.TakeEvent(now)) Report(*std::move(event));
}

}  // namespace tidemark::raft
