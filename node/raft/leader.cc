// The leader: begins its term, appends commands, sends heartbeats, and steps down when it has lost
// its followers or its disk hangs.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/short_text.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

void Raft::BecomeLeader(Time now) {
  // Without this no-op a new leader cannot know what is committed (§8).
  BeginLeading(now, Entry{{}, NoOp{Stamp(random_->NextIdentity32())}});
}

void Raft::BeginLeading(Time now, Entry first) {
  TM_ASSERT(hard_state_.voted_for == self());
  was_up_to_date_ = true;
  blocks_election_ = false;
  timeouts_.LeaderFound();
  const Index last = log_.last_index();
  role_ = Leader{
      .no_op_index = last.Next(),
      .rounds = Rounds(options_.election_timeout_max, options_.heartbeat / 8),
      .heartbeat_deadline = now + options_.heartbeat,
      .timeout = timeouts_.ForSilence(now).max,
  };
  first.at = {hard_state_.term, last.Next()};
  AppendOwn(std::move(first));
  auto& leader = std::get<Leader>(role_);
  leader.may_leave_full_disk_at = now + kBetweenFullDisks;
  for (const NodeId& id : peer_ids()) leader.peers.emplace_back(MemberFor(id), last, now, now);
  Report(BecameLeader{hard_state_.term, leader.no_op_index});
  BeginRound(now);
}

EntryRef Raft::AppendOwn(Entry entry) {
  TM_ASSERT(AllowsKind(entry));
  auto ref = std::make_shared<const Entry>(std::move(entry));
  AppendToLog(ref);
  return ref;
}

LogPosition Raft::Propose(Payload command) {
  TM_ASSERT(leads() && !transfers());
  TM_ASSERT(TailHasRoomFor(command.size()));
  Entry entry{{hard_state_.term, log_.last_index().Next()}, std::move(command)};
  TM_ASSERT(HasRoomFor(RoomFor(entry)));
  return AppendOwn(std::move(entry))->at;
}

// Followers whose disks are full acknowledge nothing for a long time. What they are sent meanwhile
// would be committed long after its clients have given up.
bool Raft::TailHasRoomFor(size_t bytes) const {
  TM_ASSERT(leads());
  if (alone()) return true;
  uint64_t entries = log_.last_index().value() - commit_index_.value();
  uint64_t held = log_.BytesAfter(commit_index_);
  const Index start = std::get<Leader>(role_).no_op_index;
  if (start > commit_index_) {
    --entries;
    held -= log_.At(start)->SizeBytes();
  }
  const bool fits =
      entries < options_.max_uncommitted_entries && held + bytes <= options_.max_uncommitted_bytes;
  return entries == 0 || fits;
}

const Progress* Raft::FindPeer(const NodeId& id) const {
  for (const Progress& peer : std::get<Leader>(role_).peers) {
    if (SameText(peer.peer().id, id)) return &peer;
  }
  return nullptr;
}

Progress* Raft::FindPeer(const NodeId& id) {
  return const_cast<Progress*>(std::as_const(*this).FindPeer(id));
}

// Returns whether `peer` has followed this leader within an election timeout. Pongs alone are not
// enough, since they come from a node whose disk hangs, too.
bool Raft::Follows(Time now, const Progress& peer) const {
  const Duration silence = std::max(std::get<Leader>(role_).timeout, peer.pings().ack_timeout);
  return peer.last_followed() + silence > now &&
         peer.last_answered() + AckTimeoutFor(now, peer) > now;
}

// Returns what the leader knows about another voter; null if that does not count, because the name
// belongs to another incarnation now or the disk was rolled back.
const Progress* Raft::CountedPeer(const Member& voter) const {
  for (const Progress& peer : std::get<Leader>(role_).peers) {
    if (peer.peer() == voter) return peer.lost_entry() ? nullptr : &peer;
  }
  return nullptr;
}

// A name with a new incarnation is another peer: it has nothing of what the former one
// acknowledged.
void Raft::UpdateIncarnation(Time now, const Member& peer) {
  Incarnation& known = incarnations_[peer.id];
  if (known == peer.incarnation) return;
  known = peer.incarnation;
  ForgetBootstrapVote(peer.id);
  if (!leads()) return;
  AddPeers(now);
  Progress* progress = FindPeer(peer.id);
  if (progress == nullptr || progress->peer() == peer) return;
  if (!log_.configuration()->Names(peer)) Report(PeerIsUnlisted{peer.id});
  auto& leader = std::get<Leader>(role_);
  leader.quorum_deadline.reset();
  // The former incarnation's answers prove nothing about this one. Two incarnations may take turns.
  const bool had_vote = voter_set().Has(progress->peer()) || progress->lost_entry();
  if (had_vote) leader.former.insert_or_assign(progress->peer(), progress->former());
  *progress = Progress(peer, log_.last_index(), Time(), now);
  const auto former = leader.former.find(peer);
  if (former != leader.former.end()) progress->Remember(former->second, leader.rounds.last());
}

void Raft::BeginRound(Time now) {
  auto& leader = std::get<Leader>(role_);
  leader.rounds.Begin(now);
  for (Progress& peer : leader.peers) {
    peer.SetRoundDue();
    peer.AllowProbe();
    peer.pings().awaited_round = leader.rounds.last();
  }
}

// A peer that has just been sent entries, and has acknowledged them, needs no heartbeat, except in
// every other interval. So it hears from the leader at least every two intervals. All peers get the
// heartbeat if two intervals are a large part of an election timeout, or if a read waits for this
// round.
void Raft::BeginHeartbeat(Time now) {
  auto& leader = std::get<Leader>(role_);
  const bool spares =
      leader.reads.empty() && options_.heartbeat * 5 <= options_.election_timeout_min;
  leader.rounds.Begin(now);
  for (Progress& peer : leader.peers) {
    if (!spares || !peer.heard_by_entries()) {
      peer.SetRoundDue();
      peer.AllowProbe();
      peer.pings().awaited_round = leader.rounds.last();
    }
    peer.BeginHeartbeat();
  }
}

// CheckQuorum (dissertation §6.2): returns when the last sign that a majority followed this leader
// will be too old. A peer followed when the last round began that it has answered, however late the
// answer arrived.
Time Raft::QuorumDeadline() const {
  const Duration timeout = std::get<Leader>(role_).timeout;
  const Time followed = voter_set().Followed([&](const Member& voter) {
    return ReachedBy(voter, Time::Never() - timeout, &Progress::last_followed);
  });
  return followed + timeout;
}

void Raft::PassLeaderDeadlines(Time now) {
  auto& leader = std::get<Leader>(role_);
  TM_ASSERT(!leader.quorum_deadline || leader.quorum_deadline == QuorumDeadline());
  AdaptTimeout(now);
  if (QuorumDeadline() <= now) return StepDown(now, SteppedDown::Why::kNoMajority);
  if (leader.transfer && leader.transfer->deadline <= now) EndTransfer();
  if (leader.heartbeat_deadline > now) return;
  WatchOwnDisk(now);
  if (leads()) ChangeMembers(now);
  if (!leads()) return;
  LeaveFullDisk(now);
  leader.heartbeat_deadline = now + options_.heartbeat;
  PlanPings(now);
  BeginHeartbeat(now);
}

// Returns up to where a majority without this node has the log on disk, counting only nodes that
// have followed within an election timeout. They can elect another leader. Zero if they are no
// majority.
Index Raft::HeldByOthers(Time now) const {
  return voter_set().Committed([&](const Member& voter) {
    const Progress* peer = CountedPeer(voter);  // null for this node
    const bool current = peer != nullptr && Follows(now, *peer);
    return current ? peer->match_index() : Index();
  });
}

void Raft::WatchOwnDisk(Time now) {
  DiskWatch& disk = std::get<Leader>(role_).own_disk;
  disk.Update(now, log_.last_index(), durable_index_, HeldByOthers(now));
  if (!disk.Hangs(now, options_.election_timeout_max)) return;
  Report(DiskHangs{disk.watched()});
  StepDown(now, SteppedDown::Why::kDiskHangs);
}

}  // namespace tidemark::raft
