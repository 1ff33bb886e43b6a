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
  PreferredLeader(const NodeView* node, LogPort* log, EventPort* events)
      : node_(*node), log_(*log), events_(*events) {}

  void LeaderChanged();
  void Connected(const NodeId& peer, raft::BootId boot_id);
  void AskedForVote(const NodeId& peer, const raft::RequestVote& request);
  void PassDeadlines();
  Time deadline() const { return check_at_; }

 private:
  // The failed leadership transfers to one voter. A transfer counts as failed until that voter has
  // led for long enough.
  struct Failures {
    size_t count = 0;
    Term last_term;
    Time avoid_until;
  };

  const std::vector<NodeId>& names() const { return node_.options().raft.preferred_leaders; }
  bool IsPreferred(const NodeId& name) const;
  void ReportUnknownNames();
  // Returns the preferred voters that have kept up with the log for long enough, in order of
  // preference. Skips those to which a transfer failed recently.
  std::vector<NodeId> Candidates() const;

  const NodeView& node_;
  LogPort& log_;
  EventPort& events_;

  Time check_at_ = Time::Never();
  Time held_until_;  // no transfer before this time: an operator may have chosen this node
  Time retry_at_;
  Time attempted_at_;
  size_t recent_attempts_ = 0;
  size_t attempts_in_term_ = 0;
  Time leader_since_;
  // The last boot id of each peer, to detect restarts. Empty on stdin, where shorter waits apply.
  std::map<NodeId, raft::BootId> boot_ids_;
  std::map<NodeId, Failures> failures_;
  std::set<NodeId> reported_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_PREFERRED_LEADER_H_
