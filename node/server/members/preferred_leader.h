// Moves the leadership to one of raft::Options::preferred_leaders (docs/internals/consensus.md, a
// preferred leader).
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_PREFERRED_LEADER_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_PREFERRED_LEADER_H_

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"

namespace tidemark::server {

class PreferredLeader {
 public:
  PreferredLeader(const NodeView* node, LogPort* log_port, EventPort* event_port)
      : node_(*node), log_port_(*log_port), event_port_(*event_port) {}

  void OnLeaderChanged();
  void OnPeerConnected(const NodeId& peer, raft::BootId boot_id);
  void OnVoteRequested(const NodeId& peer, const raft::RequestVote& request);
  void ProcessTimeouts();
  Time deadline() const { return next_check_at_; }

 private:
  // The failed leadership transfers to one voter. A transfer counts as failed until that voter has
  // led for long enough.
  struct FailedTransfers {
    size_t count = 0;
    Term last_term;
    Time avoid_until;
  };

  const std::vector<NodeId>& preferred_names() const {
    return node_.options().raft.preferred_leaders;
  }
  bool IsPreferred(const NodeId& name) const;
  void ReportNonVoters();
  // Returns the preferred voters that have kept up with the log for long enough, in order of
  // preference. Skips those to which a transfer failed recently.
  std::vector<NodeId> EligibleTargets() const;

  const NodeView& node_;
  LogPort& log_port_;
  EventPort& event_port_;

  Time next_check_at_ = Time::Never();
  Time keep_leadership_until_;  // because an operator may have chosen this node
  Time retry_at_;
  Time last_attempt_at_;
  size_t recent_attempt_count_ = 0;
  size_t attempts_in_term_ = 0;
  Time leader_since_;
  // The last boot id of each peer, to detect restarts. Empty on stdin, where shorter waits apply.
  std::map<NodeId, raft::BootId> peer_boot_ids_;
  std::map<NodeId, FailedTransfers> failed_transfers_;
  std::set<NodeId> reported_non_voters_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PREFERRED_LEADER_H_
