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

class ReadFacts {
 public:
  ReadFacts(const NodeView* node, const LeaderRequests* requests, const CatchUp* catch_up,
            const LeaderConfirmations* confirmations, const StalenessBounds* staleness)
      : node_(*node),
        requests_(*requests),
        catch_up_(*catch_up),
        confirmations_(*confirmations),
        staleness_(*staleness) {}

  RywSituation SituationOf(const PendingRywRead& read) const;
  // Returns the error for a read that times out now. REQUIRES: it has not been removed yet.
  protocol::Error WhyExpired(const PendingRywRead& read) const;

 private:
  bool WaitingHelps(const PendingRywRead& read) const;
  bool DefersRedirect(const PendingRywRead& read) const;
  bool DefersStaleError(const PendingRywRead& read) const;
  Awaited AwaitedBy(const PendingRywRead& read) const;

  const NodeView& node_;
  const LeaderRequests& requests_;
  const CatchUp& catch_up_;
  const LeaderConfirmations& confirmations_;
  const StalenessBounds& staleness_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_INSPECTOR_H_
