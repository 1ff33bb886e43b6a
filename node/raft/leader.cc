// The leader's code for beginning its term, appending commands, sending heartbeats, and stepping
// down when it has lost its followers or its disk hangs.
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
  TM_ASSERT(TailHasSpaceFor(command.size()));
  Entry entry{{hard_state_.term, log_.last_index().Next()}, std::move(command)};
  TM_ASSERT(HasSpaceFor(DiskBytes(entry)));
  return AppendOwn(std::move(entry))->at;
}

// Returns whether a command of `bytes` bytes fits under the limit on uncommitted entries. Without
// the limit, entries would pile up while followers' disks are full, and commit long after their
// clients gave up.
bool Raft::TailHasSpaceFor(size_t bytes) const {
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

// Returns whether `peer` has confirmed this leader within an election timeout. Replies to pings are
// not enough by themselves, because a node with a hung disk sends them too.
bool Raft::Follows(Time now, const Progress& peer) const {
  const Duration silence = std::max(std::get<Leader>(role_).timeout, peer.pings().ack_timeout);
  return peer.last_followed() + silence > now &&
         peer.last_answered() + AckTimeoutFor(now, peer) > now;
}

// Returns the Progress of another voter, or null if it does not count towards a quorum. That
// happens when the voter's data was replaced (a new incarnation) or rolled back.
const Progress* Raft::CountedPeer(const Member& voter) const {
  for (const Progress& peer : std::get<Leader>(role_).peers) {
    if (peer.peer() == voter) return peer.lost_entry() ? nullptr : &peer;
  }
  return nullptr;
}

// Records the sender's incarnation (the id of its data). If a known name has a new incarnation, the
// node has lost its data, and is treated as a new peer that has acknowledged nothing.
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
  // The peer has come back with other data (a new incarnation), so its progress starts afresh. Save
  // a voter's old progress, because the node may come back with its old data.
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

// Starts a heartbeat round. It skips peers that were sent entries since the last heartbeat and have
// acknowledged them all, so a peer gets a message at least every two intervals. No peer is skipped
// if a read is waiting, or if the interval exceeds a fifth of the shortest election timeout.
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

// CheckQuorum (dissertation §6.2): returns when this leader must step down unless a majority
// confirms it again. A peer's reply counts from the start of the round that it answers, and not
// from its arrival.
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

// Returns the index up to which a majority without this node has the log on disk, so that those
// nodes could elect another leader. Counts only nodes that have followed within an election
// timeout. Returns zero if they are not a majority.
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
