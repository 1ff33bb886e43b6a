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
  void Add(Time now, Duration measured);
  Duration At(Time now) const;

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Duration peak_;
  Time at_;
};

// A timeout is drawn from [min, max] (§5.2).
struct TimeoutRange {
  Duration min;
  Duration max;
  bool operator==(const TimeoutRange&) const = default;
};

class Timeouts {
 public:
  // The timeouts are never below `min`.
  explicit Timeouts(TimeoutRange min) : min_(min) {}

  void RoundTripTook(Time now, Duration took) { Measure(now, took, &round_trip_); }
  void SyncTook(Time now, Duration took) { Measure(now, took, &sync_); }
  // Records a peer's sync time. It is kept apart from this node's own sync time, which is sent to
  // others, or two nodes could echo one value to each other forever.
  void PeersSyncTook(Time now, Duration took) { Measure(now, took, &peers_sync_); }
  void ElectionFailed() { ++failed_elections_; }
  void LeaderFound() { failed_elections_ = 0; }

  Duration round_trip(Time now) const { return round_trip_.At(now); }
  Duration sync(Time now) const { return sync_.At(now); }
  // Returns how long a leader and its followers may go without hearing from each other. Disk
  // latency does not matter, because pings do not wait for the disk.
  TimeoutRange ForSilence(Time now) const;
  // Returns how long to wait for a reply that needs two disk syncs in sequence: a vote, or an
  // acknowledgement of entries.
  TimeoutRange ForDurableReply(Time now) const;
  // Returns the maximum of ForDurableReply for a cluster with this round trip and sync time.
  Duration ForDurableReplyOf(Duration round_trip, Duration sync) const;
  bool SilenceIsLengthened(Time now) const { return ForSilence(now) != min_; }
  bool DurableReplyIsLengthened(Time now) const { return ForDurableReply(now) != min_; }

  // Returns an event once when the timeouts have become longer, and once when they are back to
  // normal.
  std::optional<Event> TakeEvent(Time now);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  static void Measure(Time now, Duration took, DecayingMax* peak);
  Duration SlowestSync(Time now) const;
  Duration NeededForDurableReply(Time now) const;
  TimeoutRange AtLeast(Duration needed) const;

  TimeoutRange min_;
  DecayingMax round_trip_;
  DecayingMax sync_;
  DecayingMax peers_sync_;
  uint32_t failed_elections_ = 0;  // counted since this node last knew a leader
  bool reported_ = false;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TIMEOUTS_H_
