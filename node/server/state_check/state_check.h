// Compares this node's state with the other nodes'. Equal logs must produce equal states. If they
// do not (because of broken memory, a bug or a changed file), no answer of the differing node can
// be trusted. So the leader regularly picks an index, all nodes exchange the hashes of their states
// at that index, and the majority's hash counts as correct.
#ifndef TIDEMARK_NODE_SERVER_STATE_CHECK_STATE_CHECK_H_
#define TIDEMARK_NODE_SERVER_STATE_CHECK_STATE_CHECK_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/io.h"
#include "node/server/node_view.h"
#include "node/server/peer_messages.h"
#include "node/server/ports.h"
#include "node/server/state_check/round_outcome.h"

namespace tidemark::server {

class StateCheck {
 public:
  enum class Consistency {
    kConsistent,  // no difference is known, or only another node differs
    kNoMajority,  // states differ and no majority agrees (yet): no node can be trusted
    // This node's state differs from a majority's, or its committed log from a leader's. This is
    // final.
    kDiverged,
  };

  StateCheck(const NodeView* node, PeerPort* peer_port, StoragePort* storage_port,
             EventPort* event_port);

  // Restores the finding of an earlier run that this node's state differs, if there was one.
  void RestoreQuarantine(const QuarantineRecord& quarantine) {
    if (quarantine.index) consistency_ = Consistency::kDiverged;
  }
  // Records `hash`, the hash of the state after the entry at `index` was applied.
  void OnEntryApplied(Index index, uint64_t hash);
  // Call this in each step, after applying entries. As the leader, starts a comparison if one is
  // due. Also sends the hashes that the leader has requested for the newly applied indexes.
  void SendDueHashes();
  // Records a peer's hash. If that peer leads, this node sends all peers its own hash at that
  // index, once it has applied the index.
  void OnHashReceived(const Member& peer, const StateHash& hash);
  // A peer that connects may have rebuilt its state from its disk. So the leader keeps starting
  // comparisons until that peer has answered, even if nothing is written.
  void OnPeerConnected(const NodeId& peer);
  void OnPeerDisconnected(const NodeId& peer) { unchecked_peers_.erase(peer); }
  // Call this when a snapshot up to `index`, whose state has this `hash`, has replaced the state.
  // Forgets the former state's hashes and comparisons, but does not change consistency().
  void OnSnapshotInstalled(Index index, uint64_t hash);
  // Reports that a leader's entry at `index` differs from the one that this node has committed.
  void OnLogContradicted(Index index);
  void ProcessTimeouts();

  Time deadline() const;
  Consistency consistency() const { return consistency_; }

 private:
  struct IndexedHash {
    Index index;
    uint64_t hash = 0;
  };
  // The last few hashes that one peer has sent, in order of arrival. They are stored per peer, so
  // that one peer cannot displace the hashes of others.
  struct PeerHashes {
    Incarnation incarnation;
    std::deque<IndexedHash> hashes;
    bool has_replied = false;  // has answered since this node last started a comparison
  };
  // A comparison at an index for which this node has sent its own hash.
  struct Round {
    IndexedHash own;
    Time decision_deadline = Time::Never();  // if no majority agrees by then, stop serving
  };

  std::optional<uint64_t> OwnHashAt(Index index) const;
  bool ShouldStartRound() const;
  // Returns whether a round of comparison is undecided, and no later round has ended in agreement.
  bool HasUndecidedRound() const;
  void StartRound(Index index);
  void ReportNoMajorityToLeader();
  void StorePeerHash(const Member& peer, const StateHash& hash);
  // Sends this node's hash at `index`, which the leader has requested, unless it is unknown or from
  // an earlier round.
  void MaybeSendRequestedHash(Index index);
  void BroadcastHash(Index index);
  std::optional<uint64_t> MemberHashOf(const Member& member, const Round& round) const;
  std::vector<MemberHash> MemberHashes(const raft::Configuration& configuration,
                                       const Round& round) const;
  void EvaluateRoundAt(Index index);
  void EvaluateRound(Round* round);
  void OnMajorityAgreed(const raft::Configuration& configuration, Round* round);
  bool HasDiverged(const Member& member) const;
  void UpdateConsistency(Index index, Consistency consistency);
  void PersistQuarantine(Index index);
  void QuarantineAndReport(Index index);

  const NodeView& node_;
  PeerPort& peer_port_;
  StoragePort& storage_port_;
  EventPort& event_port_;

  std::vector<IndexedHash> own_hashes_;  // a ring buffer of this node's recent hashes, by log index
  std::map<NodeId, PeerHashes> peer_hashes_;
  std::set<NodeId> unchecked_peers_;
  std::deque<Round> rounds_;  // the last few comparisons; at most one per index
  // The nodes whose state differed from a majority that included this node. Their later hashes are
  // ignored, unless they are part of a majority that disagrees with this node.
  std::map<NodeId, Incarnation> diverged_peers_;
  Index last_sent_index_;       // the last index for which this node began a comparison
  Index last_agreed_index_;     // the last index at which a majority had this node's state
  Index last_applied_index_;    // the applied index at the last call of SendDueHashes
  Index last_requested_index_;  // the last index that this node, as the leader, chose to compare
  // Whether to repeat the comparison at `last_requested_index_`. Set when a peer sends its hash a
  // second time, which means that the peer found no majority.
  bool should_repeat_round_ = false;
  Time next_round_at_;            // the earliest time to start the next comparison
  Index last_no_majority_index_;  // the last index at which no majority agreed
  // When a hash last arrived from the leader, or ReportNoMajorityToLeader last sent one to it.
  Time last_leader_contact_;
  Consistency consistency_ = Consistency::kConsistent;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STATE_CHECK_STATE_CHECK_H_
