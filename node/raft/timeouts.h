// A node's election timeouts. They adapt to the measured round trips and disk syncs, grow after
// failed elections, and decay back to the configured values (docs/internals/consensus.md, slow is
// not dead). Safety never depends on them.
#ifndef TIDEMARK_NODE_RAFT_TIMEOUTS_H_
#define TIDEMARK_NODE_RAFT_TIMEOUTS_H_

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/events.h"

namespace tidemark::raft {

// The maximum of recent durations, which decays with a half-life of five seconds.
class DecayingMax {
 public:
  void AddSample(Time now, Duration sample);
  Duration ValueAt(Time now) const;

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Duration peak_;
  Time peak_time_;
};

// A timeout is drawn from [min, max] (§5.2).
struct TimeoutRange {
  Duration min;
  Duration max;
  bool operator==(const TimeoutRange&) const = default;
};

class Timeouts {
 public:
  // The timeouts are never below `configured_range`.
  explicit Timeouts(TimeoutRange configured_range) : configured_range_(configured_range) {}

  void RecordRoundTrip(Time now, Duration duration) { RecordSample(now, duration, &round_trip_); }
  void RecordOwnSync(Time now, Duration duration) {
    RecordSample(now, duration, &own_sync_latency_);
  }
  // Records a peer's sync time. It is kept apart from this node's own sync time, which is sent to
  // others, or two nodes could echo one value to each other forever.
  void RecordPeerSync(Time now, Duration duration) {
    RecordSample(now, duration, &peer_sync_latency_);
  }
  void OnElectionFailed() { ++failed_elections_; }
  void OnLeaderFound() { failed_elections_ = 0; }

  Duration round_trip(Time now) const { return round_trip_.ValueAt(now); }
  Duration sync_latency(Time now) const { return own_sync_latency_.ValueAt(now); }
  // Returns how long a leader and its followers may go without hearing from each other. Disk
  // latency does not matter, because pings do not wait for the disk.
  TimeoutRange ContactTimeout(Time now) const;
  // Returns how long to wait for a reply that needs two disk syncs in sequence: a vote, or an
  // acknowledgement of entries.
  TimeoutRange DurableReplyTimeout(Time now) const;
  // Returns the maximum of DurableReplyTimeout for a cluster with this round trip and sync time.
  Duration MaxDurableReplyTimeout(Duration round_trip, Duration sync_time) const;
  bool IsContactTimeoutRaised(Time now) const { return ContactTimeout(now) != configured_range_; }
  bool IsDurableReplyTimeoutRaised(Time now) const {
    return DurableReplyTimeout(now) != configured_range_;
  }

  // Returns an event once when the timeouts have become longer, and once when they are back to
  // normal.
  std::optional<Event> TakeEvent(Time now);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  static void RecordSample(Time now, Duration duration, DecayingMax* peak);
  Duration MaxSyncLatency(Time now) const;
  Duration RequiredDurableReplyTime(Time now) const;
  TimeoutRange RangeCovering(Duration required_time) const;

  TimeoutRange configured_range_;
  DecayingMax round_trip_;
  DecayingMax own_sync_latency_;
  DecayingMax peer_sync_latency_;
  uint32_t failed_elections_ = 0;  // counted since this node last knew a leader
  bool has_reported_raise_ = false;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TIMEOUTS_H_
