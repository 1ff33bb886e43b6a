// The three roles of a node, each with the state that only this role has.
#ifndef TIDEMARK_NODE_RAFT_ROLES_H_
#define TIDEMARK_NODE_RAFT_ROLES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/raft/disk_hang_detector.h"
#include "node/raft/heartbeat_rounds.h"
#include "node/raft/messages.h"
#include "node/raft/progress.h"
#include "node/raft/types.h"
#include "protocol/membership.h"

namespace tidemark::raft {

struct Follower {
  NodeId leader;  // empty if it is not known
  // Until this time the node refuses to vote, except in a leadership transfer, because it has heard
  // from a leader recently (dissertation §4.2.3).
  Time refuse_votes_until;
  // When the election timeout expires; Never if the timer is not running.
  Time election_deadline = Time::Never();
};

struct Candidate {
  ElectionKind election_kind = ElectionKind::kPreVote;
  // When to try again; Never during a bootstrap, which is repeated only on request.
  Time deadline = Time::Never();
  // The batch that writes the candidate's own vote, which counts only once it is on disk.
  uint64_t own_vote_batch_number = 0;
  std::vector<Member> votes;
};

// The last election in which this node voted for itself. It is kept after the candidacy ends,
// because late votes show how long an election takes.
struct OwnElection {
  Term term;
  Time started_at;
  // When the own vote was on disk, and the requests were sent.
  Time requests_sent_at = Time::Never();
};

// A linearizable read that waits for the proof that this node still led when the read arrived.
struct PendingRead {
  uint64_t id = 0;
  Index read_index;
  uint64_t round = 0;  // confirmed once a majority has answered this round
};

// The leader hands its leadership over (dissertation §3.10).
struct LeadershipTransfer {
  Member target;
  Time deadline;                      // when the leader gives up and accepts writes again
  bool has_sent_timeout_now = false;  // `target` had the whole log, and was sent TimeoutNow
};

// A leader with a full disk waits this long after its election, and between attempts, before it
// transfers the leadership, because all disks may be full.
inline constexpr Duration kFullDiskTransferInterval = Duration::Millis(10'000);
// A leader waits this long before it asks a node again that has failed to take over, because writes
// pause during each attempt.
inline constexpr Duration kTransferRetryInterval = Duration::Millis(10'000);

struct Leader {
  Index no_op_index;  // this term's first entry
  HeartbeatRounds rounds;
  Time heartbeat_deadline;
  Duration quorum_timeout;  // the CheckQuorum timeout, updated by AdaptQuorumTimeout
  // The cached result of QuorumDeadline; absent if it must be recomputed.
  std::optional<Time> quorum_deadline;
  std::vector<Progress> peers;            // sorted by id, without this node
  std::deque<PendingRead> pending_reads;  // ids, rounds and read indexes are in ascending order
  DiskHangDetector disk_hang_detector;
  // The progress of voters whose name was taken in this term by a node with other data. It is saved
  // in case the original node comes back.
  std::map<Member, SavedProgress> saved_progress;
  std::optional<LeadershipTransfer> transfer;  // set while a transfer is in progress
  Member failed_transfer_target;               // the target of the last failed transfer
  Time transfer_retry_at;                      // when that target may be asked again
  Time next_full_disk_transfer_at;             // the earliest transfer because of a full disk
  // From the state machine; absent until this term's first entry is applied.
  std::optional<Membership> target_membership;
  std::deque<Index> last_index_per_heartbeat;  // the log's last index at each recent heartbeat
  // When each name was last given to a node that came back with new data.
  std::map<NodeId, Time> readmitted_at;
  // When the next heartbeat round for reads may start even if earlier rounds are unconfirmed.
  Time next_read_round_at;
  bool was_elected_by_transfer = false;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_ROLES_H_
