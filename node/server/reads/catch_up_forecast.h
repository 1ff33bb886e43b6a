// Predicts from earlier measurements how long a read would wait for this follower to catch up, and
// how long a redirect to the leader would take instead.
#ifndef TIDEMARK_NODE_SERVER_READS_CATCH_UP_FORECAST_H_
#define TIDEMARK_NODE_SERVER_READS_CATCH_UP_FORECAST_H_

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::server {

// A prediction; each value is nullopt if nothing was measured for it yet.
struct WaitPrediction {
  std::optional<Duration> wait_time;
  std::optional<Duration> redirect_time;

  // If either time is unknown, the read waits. Waiting puts no read load on the leader, and yields
  // a measurement.
  bool is_waiting_faster() const {
    return !wait_time || !redirect_time || *wait_time < *redirect_time;
  }
};

// All times come from the node's clock. Measurements are smoothed as TCP smooths its round trip
// times (RFC 6298): each new sample has a weight of one eighth.
class CatchUpForecast {
 public:
  // Records the round trip time of a request that the leader answers at once.
  void RecordRoundTrip(Duration duration);
  void RecordLeaderCommit(Index commit_index);
  // Records that the applied index has risen to `applied_index`. The apply rate is measured only
  // while committed entries are known to be unapplied, so that idle time does not lower the rate.
  void OnAppliedIndexAdvanced(Time now, Index applied_index);
  // Forgets the round trip time, which was measured to the previous leader.
  void OnLeaderChanged() { round_trip_.reset(); }

  // Returns the prediction for a read that needs `min_index`, which is higher than `applied_index`.
  // The missing entries are on their way or will be requested, so the first of them is expected
  // after half a round trip, and the others at the measured rate.
  WaitPrediction Predict(Index applied_index, Index min_index) const;

  std::optional<Duration> round_trip() const { return round_trip_; }
  std::optional<int64_t> entries_per_second() const { return entries_per_second_; }

 private:
  std::optional<Duration> round_trip_;
  std::optional<int64_t> entries_per_second_;
  Index leader_commit_index_;
  // The last moment at which this node was known to be behind.
  struct ProgressSample {
    Time time;
    Index applied_index;
  };
  std::optional<ProgressSample> behind_since_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CATCH_UP_FORECAST_H_
