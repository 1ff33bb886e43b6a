// After an outage, lets the leader expire the keys whose lifetime has ended meanwhile, before it
// serves again (docs/internals/consensus.md, expiry through an outage). Until then, it appends only
// ticks (NodeView::is_expiring_after_outage), and gives out no read index.
#ifndef TIDEMARK_NODE_SERVER_WRITES_OUTAGE_EXPIRY_H_
#define TIDEMARK_NODE_SERVER_WRITES_OUTAGE_EXPIRY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/raft/raft.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/writes/log_times.h"
#include "node/server/writes/ticker.h"

namespace tidemark::server {

class OutageExpiry {
 public:
  OutageExpiry(NodeView* node, const LogPort* log_port, EventPort* event_port,
               const LogTimes* log_times, Ticker* ticker);
  OutageExpiry(const OutageExpiry&) = delete;
  OutageExpiry& operator=(const OutageExpiry&) = delete;

  // Call this before a step handles its inputs. An election is one end of an outage. The other is
  // that a leader runs again after its process or machine was suspended.
  void DetectSuspension();
  // Appends the next tick or lets the node serve, if that is possible now. Returns whether it did.
  // REQUIRES: NodeView::is_expiring_after_outage().
  bool Advance();
  // Takes the reads that Raft has confirmed out of `confirmed` while they could see an expired key.
  // A later call puts them back, or into `failed` if this node no longer leads.
  void HoldReads(std::vector<raft::ConfirmedRead>* confirmed, std::vector<uint64_t>* failed) {
    if (!confirmed->empty() || !held_reads_.empty()) HoldOrReleaseReads(confirmed, failed);
  }

  Time deadline() const { return node_.is_expiring_after_outage() ? give_up_at_ : Time::Never(); }

 private:
  struct CountedOutage {
    size_t expiring_keys_before = 0;
    Duration length;
  };

  void Begin();
  void PostponeGivingUp();
  bool CountOutage();
  bool HasExpiredAllDueKeys() const;
  bool MustGiveUp() const;
  void Finish();
  void ReportExpiredKeys();
  void HoldOrReleaseReads(std::vector<raft::ConfirmedRead>* confirmed,
                          std::vector<uint64_t>* failed);

  NodeView& node_;
  const LogPort& log_port_;
  EventPort& event_port_;
  const LogTimes& log_times_;
  Ticker& ticker_;

  Term term_;  // in which the last outage ended
  // Stays false if this node loses its leadership first.
  bool is_finished_ = true;
  // The outage is counted only when this entry is applied, so that the state shows all keys.
  Index awaited_index_;
  // What the replicated clock shows once it has counted the outage. Unset until that tick exists.
  std::optional<uint64_t> clock_ms_after_outage_;
  std::optional<CountedOutage> counted_;  // set from the outage's first tick until its report
  Index last_seen_applied_index_;
  Time give_up_at_ = Time::Never();
  std::vector<raft::ConfirmedRead> held_reads_;
  Index min_read_index_;  // covers the ticks that have expired the keys
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_OUTAGE_EXPIRY_H_
