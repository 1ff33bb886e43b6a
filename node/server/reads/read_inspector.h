// Collects what the node knows about a read: the input of DecideRyw, and the cause of a timeout. It
// has no state, and changes nothing.
#ifndef TIDEMARK_NODE_SERVER_READS_READ_INSPECTOR_H_
#define TIDEMARK_NODE_SERVER_READS_READ_INSPECTOR_H_

#include "node/server/reads/catch_up_waits.h"
#include "node/server/reads/leader_requests.h"
#include "node/server/reads/quorum_confirmations.h"
#include "node/server/reads/ryw_decision.h"
#include "node/server/reads/staleness_bounds.h"
#include "node/server/refusals.h"

namespace tidemark::server {

class ReadInspector {
 public:
  ReadInspector(const NodeView* node, const LeaderRequests* leader_requests,
                const CatchUpWaits* catch_up_waits, const QuorumConfirmations* confirmations,
                const StalenessBounds* staleness_bounds)
      : node_(*node),
        leader_requests_(*leader_requests),
        catch_up_waits_(*catch_up_waits),
        confirmations_(*confirmations),
        staleness_bounds_(*staleness_bounds) {}

  RywSituation SituationOf(const PendingRywRead& read) const;
  // Returns the error for a read that times out now. REQUIRES: it has not been removed yet.
  protocol::Error TimeoutErrorFor(const PendingRywRead& read) const;

 private:
  bool IsWaitingFaster(const PendingRywRead& read) const;
  bool ShouldDeferRedirect(const PendingRywRead& read) const;
  bool ShouldDeferStaleError(const PendingRywRead& read) const;
  WaitReason WaitReasonOf(const PendingRywRead& read) const;

  const NodeView& node_;
  const LeaderRequests& leader_requests_;
  const CatchUpWaits& catch_up_waits_;
  const QuorumConfirmations& confirmations_;
  const StalenessBounds& staleness_bounds_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_INSPECTOR_H_
