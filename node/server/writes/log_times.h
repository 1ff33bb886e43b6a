// Dates the end of the log by this node's own clock, so that the node can count an outage if it is
// elected (docs/internals/consensus.md, expiry through an outage). The node counts from upper
// bounds: a time that is too late lets keys live longer, and one that is too early would cut their
// lifetimes short.
#ifndef TIDEMARK_NODE_SERVER_WRITES_LOG_TIMES_H_
#define TIDEMARK_NODE_SERVER_WRITES_LOG_TIMES_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/clock_report.h"
#include "node/server/node_view.h"
#include "node/server/options.h"

namespace tidemark::server {

// The maximum interval between Tick entries, and so the most by which the replicated clock lags.
inline constexpr uint64_t kMaxTickIntervalMs = 1'000;
// A node that has missed a deadline by this much was suspended.
inline constexpr Duration kMinSuspension = Duration::Millis(500);

class LogTimes {
 public:
  LogTimes(const NodeView* node, const StartParameters& start_parameters, Time now);
  LogTimes(const LogTimes&) = delete;
  LogTimes& operator=(const LogTimes&) = delete;

  // The time up to which the log's ticks have advanced the replicated clock.
  Time ticked_until() const { return ticked_until_; }
  // A time by which all commands in the log had been proposed. Not before ticked_until().
  Time proposed_by() const { return std::max(ticked_until_, last_command_at_); }
  // The time of the log's last command, as this node reports it to peers. No peer's report has
  // lowered it for a log that was found on disk. Nullopt if the time is unknown.
  std::optional<Time> TimeForPeers() const;

  // `deadline` is the time by which the previous step has asked to run again.
  void BeginStep(Time deadline);
  void OnEntryAppended(const raft::Entry& entry);
  // This node, as the leader, has appended a tick that advances the clock up to `time`.
  void OnTickProposed(Time time);
  void OnSnapshotInstalled();
  void OnClockReport(const ClockReport& report);

 private:
  // The log as it was found on disk, dated by the time of day.
  struct StoredLog {
    uint64_t written_by_us = 0;  // since 1970
    Time written_by;             // the same moment on this node's clock
    Time confirmed_written_by;   // the latest time that a peer's report has allowed for it
  };
  // The last tick that this node has received from a leader.
  struct ReceivedTick {
    Term term;
    Time arrived_at;
    Time proposed_by;
    Time burst_began_at;
  };
  struct Suspension {
    Time missed_deadline;
    Time ended_at;
  };

  Time EstimateCommandTime(Term term) const;
  void OnTickReceived(Term term, Duration elapsed);
  ReceivedTick DateTick(Term term, Duration elapsed) const;
  void SetAllTimes(Time time);

  const NodeView& node_;
  const Time started_at_;
  Time ticked_until_;
  // Like `ticked_until_`, but without the estimate for a tick that may have waited. That estimate
  // is too early if the leader's clock has stood still, and the next tick corrects it from this
  // time.
  Time counted_until_;
  Time last_command_at_;  // at the latest; ticks do not count as commands here
  // Earlier than `last_command_at_` if that command has waited for this node. It is no upper bound,
  // so it serves only to confirm a peer's own time.
  Time estimated_last_command_at_ = Time::Never();
  bool has_changed_since_start_ = false;
  std::optional<StoredLog> stored_log_;  // unset if its time is unknown
  std::optional<ReceivedTick> last_tick_;
  std::optional<Suspension> last_suspension_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_LOG_TIMES_H_
