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
  enum class Finding {
    kSound,  // no difference is known, or only another node differs
    kDoubt,  // states differ and no majority agrees (yet): no node can be trusted
    // This node's state differs from a majority's, or its committed log from a leader's. This is
    // final.
    kDiffers,
  };

  StateCheck(const NodeView* node, PeerPort* others, StoragePort* storage, EventPort* events);

  // Restores the finding of an earlier run that this node's state differs, if there was one.
  void Remember(const Quarantine& quarantine) {
    if (quarantine.index) finding_ = Finding::kDiffers;
  }
  // Records `hash`, the hash of the state after the entry at `index` was applied.
  void Applied(Index index, uint64_t hash);
  // Call this in each step, after applying entries. As the leader, starts a comparison if one is
  // due. Also sends the hashes that the leader has requested for the newly applied indexes.
  void Advanced();
  // Records a peer's hash. If that peer leads, this node sends all peers its own hash at that
  // index, once it has applied the index.
  void Received(const Member& peer, const StateHash& hash);
  // A peer that connects may have rebuilt its state from its disk. So the leader keeps starting
  // comparisons until that peer has answered, even if nothing is written.
  void Connected(const NodeId& peer);
  void Disconnected(const NodeId& peer) { unchecked_.erase(peer); }
  // Call this when a snapshot up to `index`, whose state has this `hash`, has replaced the state.
  // Forgets the former state's hashes and comparisons, but does not change finding().
  void Replaced(Index index, uint64_t hash);
  // Reports that a leader's entry at `index` differs from the one that this node has committed.
  void Contradicted(Index index);
  void PassDeadlines();

  Time deadline() const;
  Finding finding() const { return finding_; }

 private:
  struct Known {
    Index index;
    uint64_t hash = 0;
  };
  // The last few hashes that one peer has sent, in order of arrival. They are stored per peer, so
  // that one peer cannot displace the hashes of others.
  struct Peer {
    Incarnation incarnation;
    std::deque<Known> told;
    bool answered = false;  // has answered since this node last started a comparison
  };
  // A comparison at an index for which this node has sent its own hash.
  struct Round {
    Known own;
    Time decide_by = Time::Never();  // if no majority agrees by then, stop serving
  };

  std::optional<uint64_t> OwnAt(Index index) const;
  bool TimeToAsk() const;
  // Returns whether a round of comparison is undecided, and no later round has ended in agreement.
  bool SomeOpen() const;
  void Name(Index index);
  void NotifyLeaderOfDoubt();
  void Keep(const Member& peer, const StateHash& hash);
  // Sends this node's hash at `index`, which the leader has requested, unless it is unknown or from
  // an earlier round.
  void SendIfNamed(Index index);
  void SendToAll(Index index);
  std::optional<uint64_t> MemberHashOf(const Member& member, const Round& round) const;
  std::vector<MemberHash> MemberHashes(const raft::Configuration& configuration,
                                       const Round& round) const;
  void JudgeAt(Index index);
  void Judge(Round* round);
  void Agreed(const raft::Configuration& configuration, Round* round);
  bool IsOdd(const Member& member) const;
  void Conclude(Index index, Finding finding);
  void BeginQuarantine(Index index);
  void EnterQuarantine(Index index);

  const NodeView& node_;
  PeerPort& others_;
  StoragePort& storage_;
  EventPort& events_;

  std::vector<Known> own_;  // a ring buffer of this node's recent hashes, by log index
  std::map<NodeId, Peer> peers_;
  std::set<NodeId> unchecked_;
  std::deque<Round> rounds_;  // the last few comparisons; at most one per index
  // The nodes whose state differed from a majority that included this node. Their later hashes are
  // ignored, unless they are part of a majority that disagrees with this node.
  std::map<NodeId, Incarnation> odd_;
  Index last_sent_;  // the last index for which this node began a comparison
  Index agreed_;     // the last index at which a majority had this node's state
  Index seen_;       // the applied index at the last call of Advanced
  Index asked_;      // the last index that this node, as the leader, chose to compare
  // Whether to repeat the comparison at `asked_`. Set when a peer sends its hash a second time,
  // which means that the peer found no majority.
  bool ask_again_ = false;
  Time next_ask_;   // the earliest time to start the next comparison
  Index doubt_at_;  // the last index at which no majority agreed
  // When a hash last arrived from the leader, or NotifyLeaderOfDoubt last sent one to it.
  Time notified_leader_;
  Finding finding_ = Finding::kSound;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STATE_CHECK_STATE_CHECK_H_
