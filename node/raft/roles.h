// The three roles of a node, each with the state that only this role has.
#ifndef TIDEMARK_NODE_RAFT_ROLES_H_
#define TIDEMARK_NODE_RAFT_ROLES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/raft/disk_watch.h"
#include "node/raft/messages.h"
#include "node/raft/progress.h"
#include "node/raft/rounds.h"
#include "node/raft/types.h"
#include "protocol/membership.h"

namespace tidemark::raft {

struct Follower {
  NodeId leader;  // empty if it is not known
  // Until this time the node refuses to vote, because it has heard from a leader recently
  // (dissertation §4.2.3).
  Time sticky_until;
  // When to start an election; Never if the node may not stand.
  Time election_deadline = Time::Never();
};

struct Candidate {
  Ballot ballot = Ballot::kPreVote;
  // When to try again; Never during a bootstrap, which is repeated only on request.
  Time deadline = Time::Never();
  // The step that writes the candidate's own vote. Like any other, it counts once it is on disk.
  uint64_t own_vote_sequence = 0;
  std::vector<Member> votes;
};

// The last election in which a node has voted for itself. It outlives the candidacy, because votes
// that come too late say how long an election takes.
struct OwnElection {
  Term term;
  Time began;
  Time asked = Time::Never();  // when its own vote was on disk, so that the requests left
};

// A linearizable read that waits for the proof that this node still led when the read arrived.
struct PendingRead {
  uint64_t id = 0;
  Index read_index;
  uint64_t round = 0;  // confirmed once a majority has answered this round
};

// The leader hands its leadership over (dissertation §3.10).
struct LeadershipTransfer {
  Member to;
  Time deadline;       // then the leader proposes again
  bool asked = false;  // `to` had the whole log, and was sent TimeoutNow
};

// A leader whose disk is full remains the leader for this long before it hands over, and before it
// tries again. All disks may be full.
inline constexpr Duration kBetweenFullDisks = Duration::Millis(10'000);
// A leader waits this long before it asks a node again that has failed to take over, because writes
// pause during each attempt.
inline constexpr Duration kBetweenTransfers = Duration::Millis(10'000);

struct Leader {
  Index no_op_index;  // this term's first entry
  Rounds rounds;
  Time heartbeat_deadline;
  Duration timeout;  // the longest timeout for silence, as of the last deadline
  // What QuorumDeadline has returned; absent if anything has changed since then that it depends on.
  std::optional<Time> quorum_deadline;
  std::vector<Progress> peers;    // sorted by id, without this node
  std::deque<PendingRead> reads;  // ids, rounds and read indexes are in ascending order
  DiskWatch own_disk;
  // Voters whose names other incarnations have taken in this term. They may come back.
  std::map<Member, FormerPeer> former;
  std::optional<LeadershipTransfer> transfer;  // while one is under way
  Member did_not_take_over;                    // to which the last transfer failed
  Time may_ask_again_at;                       // the same node
  Time may_leave_full_disk_at;                 // see LeaveFullDisk
  // What the state machine says; absent until this term's first entry is applied.
  std::optional<Membership> wanted;
  std::deque<Index> last_at_heartbeats;  // the last index at each heartbeat of an election timeout
  std::map<NodeId, Time> readmitted;     // when each name was last given to another incarnation
  Time may_overlap_at;  // from then on, a round for reads need not wait for the one before it
  bool took_over = false;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_ROLES_H_
