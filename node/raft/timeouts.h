// The election timeouts of a node. They follow the round trips and syncs that it measures, grow
// after elections that fail, and come down to the options again (docs/internals/consensus.md, slow
// is not dead). Safety never depends on them.
#ifndef TIDEMARK_NODE_RAFT_TIMEOUTS_H_
#define TIDEMARK_NODE_RAFT_TIMEOUTS_H_

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/events.h"

namespace tidemark::raft {

// The longest of some recent durations. It fades to half within five seconds.
class DecayingMax {
 public:
  void Add(Time now, Duration measured);
  Duration At(Time now) const;

 private:
  friend struct StateView;  // raft.h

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
  // They are never below `min`, and always that unless it `adapts`.
  Timeouts(TimeoutRange min, bool adapts) : min_(min), adapts_(adapts) {}

  void RoundTripTook(Time now, Duration took) { Measure(now, took, &round_trip_); }
  void SyncTook(Time now, Duration took) { Measure(now, took, &sync_); }
  // Kept apart from this node's own, which it tells others. Otherwise two nodes could tell each
  // other the same figure for ever.
  void PeersSyncTook(Time now, Duration took) { Measure(now, took, &peers_sync_); }
  void ElectionFailed() { failed_elections_ += adapts_ ? 1 : 0; }
  void LeaderFound() { failed_elections_ = 0; }

  Duration round_trip(Time now) const { return round_trip_.At(now); }
  Duration sync(Time now) const { return sync_.At(now); }
  // How long a leader and its followers may hear nothing of each other. Disks do not matter, since
  // pings do not wait for them.
  TimeoutRange ForSilence(Time now) const;
  // How long to wait for what two disks must write, one after the other: votes, or entries.
  TimeoutRange ForDurableReply(Time now) const;
  // The longest timeout for a durable reply if the whole cluster were as slow as this.
  Duration ForDurableReplyOf(Duration round_trip, Duration sync) const;
  bool SilenceIsLengthened(Time now) const { return ForSilence(now) != min_; }
  bool DurableReplyIsLengthened(Time now) const { return ForDurableReply(now) != min_; }

  // Returns an event once when they have become longer, and once when there is no reason for that
  // any more.
  std::optional<Event> TakeEvent(Time now);

 private:
  friend struct StateView;  // raft.h

  void Measure(Time now, Duration took, DecayingMax* peak) const;
  Duration SlowestSync(Time now) const;
  Duration NeededForDurableReply(Time now) const;
  TimeoutRange AtLeast(Duration needed) const;

  TimeoutRange min_;
  bool adapts_;
  DecayingMax round_trip_;
  DecayingMax sync_;
  DecayingMax peers_sync_;
  uint32_t failed_elections_ = 0;  // since this node last knew a leader
  bool reported_ = false;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TIMEOUTS_H_
