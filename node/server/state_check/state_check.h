// Compares this node's state with the other nodes'. Equal logs must produce equal states. If they
// do not (because of broken memory, a bug or a changed file), no answer of the node that differs
// can be trusted. So the leader regularly names an index, all nodes send each other the hash of
// their state at that index, and the hash that a majority has is taken for the right one.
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
#include "node/server/state_check/round_verdict.h"

namespace tidemark::server {

class StateCheck {
 public:
  enum class Finding {
    kSound,  // no difference is known, or only another node differs
    kDoubt,  // states differ and no majority agrees (yet): no node can be trusted
    // A majority or a leader has something else than this node. This is final.
    kDiffers,
  };

  StateCheck(const NodeView* node, PeerPort* others, StoragePort* storage, EventPort* events);

  // Restores what an earlier start of this node has found.
  void Remember(const Quarantine& quarantine) {
    if (quarantine.index) finding_ = Finding::kDiffers;
  }
  // The entry at `index` was just applied, and `hash` is the hash of the state since then.
  void Applied(Index index, uint64_t hash);
  // Call this in each step after everything committed is applied. Names an index if a comparison is
  // due, and sends the hashes that were asked for.
  void Advanced();
  // A peer has sent its hash. If that peer leads, this node sends its own hash to all.
  void Received(const Member& peer, const StateHash& hash);
  // A peer that connects may have rebuilt its state from its disk. So the leader asks until that
  // peer has answered, even if nothing is written.
  void Connected(const NodeId& peer);
  void Disconnected(const NodeId& peer) { unchecked_.erase(peer); }
  // A snapshot has replaced the state. It goes up to `index` and has this hash. Forgets what was
  // known about the former state.
  void Replaced(Index index, uint64_t hash);
  // A leader has another entry at `index` than the one that is committed here.
  void Contradicted(Index index);
  void PassDeadlines();

  Time deadline() const;
  Finding finding() const { return finding_; }

 private:
  struct Known {
    Index index;
    uint64_t hash = 0;
  };
  // The last few hashes that a node has sent, in the order of arrival. Each node has its own, so a
  // node that sends many cannot displace those of others.
  struct Peer {
    Incarnation incarnation;
    std::deque<Known> told;
    bool answered = false;  // since this node last named an index, and for that one
  };
  // A comparison at an index for which this node has sent its own hash.
  struct Round {
    Known own;
    Time decide_by = Time::Never();  // if no majority agrees by then, there is doubt
  };

  std::optional<uint64_t> OwnAt(Index index) const;
  bool TimeToAsk() const;
  // Whether a round is open and no later round has ended with an agreement.
  bool SomeOpen() const;
  void Name(Index index);
  void NotifyLeaderOfDoubt();
  void Keep(const Member& peer, const StateHash& hash);
  // Sends this node's hash if `index` is the one that the leader has named.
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

  std::vector<Known> own_;  // hashes of the last states, at their index modulo the length
  std::map<NodeId, Peer> peers_;
  std::set<NodeId> unchecked_;
  std::deque<Round> rounds_;  // a few; at most one for each index
  // Nodes whose state differed from that of a majority to which this node belonged. Their later
  // hashes do not count.
  std::map<NodeId, Incarnation> odd_;
  Index last_sent_;         // the last index for which this node began a round
  Index agreed_;            // the last index at which a majority had this node's state
  Index seen_;              // the value of applied() at the last look
  Index asked_;             // the last index that this node named
  bool ask_again_ = false;  // a node has repeated its hash for that index
  Time next_ask_;           // when this node may name the next one
  Index doubt_at_;          // the last index at which there was doubt
  Time notified_leader_;    // when the leader last sent a hash, or was told of a doubt
  Finding finding_ = Finding::kSound;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STATE_CHECK_STATE_CHECK_H_
