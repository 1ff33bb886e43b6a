// Measures the network link over which a follower or a read replica receives log entries: whether
// the link has a backlog, and how much of its bandwidth is left after the ongoing writes.
#ifndef TIDEMARK_NODE_SERVER_LINK_BACKLOG_MONITOR_H_
#define TIDEMARK_NODE_SERVER_LINK_BACKLOG_MONITOR_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"
#include "protocol/session.h"

namespace tidemark::server {

// Estimates the round-trip time that a link has when nothing is queued on it.
class IdleRoundTrip {
 public:
  void AddSample(Time now, Duration duration);
  // Whether a reply that takes this long must have waited in a queue.
  bool IndicatesQueueing(Duration duration) const;
  Duration value() const { return estimate_.value_or(Duration()); }

 private:
  std::optional<Duration> estimate_;
  Time measured_at_;
};

class BacklogMonitor {
 public:
  // Records whether a short reply was delayed by a queue on the link.
  void RecordQueueing(Time now, bool was_queued);
  // Records that the upstream was at log index `index` when it answered a probe sent at `sent_at`.
  void RecordUpstreamIndex(Time now, Time sent_at, protocol::LogIndex index);
  // Records that the entries up to `index` have arrived. `is_link_bottleneck` means that the link
  // is the bottleneck, rather than something on this node such as a slow disk.
  void OnEntriesArrived(Time now, int64_t bytes, protocol::LogIndex index, bool is_link_bottleneck);
  // Takes the number of bytes just received, and subtracts the bytes needed to keep up with the
  // cluster's ongoing writes. Returns the remaining, spare bytes.
  int64_t TakeSpareBytes(Time now, int64_t bytes);

  // The rate of the cluster's writes in bytes per second, or zero until it has been measured.
  int64_t write_rate() const { return write_rate_.value_or(0); }
  bool HasBacklog(Time now) const { return now < queueing_until_ || now < entries_overdue_until_; }

 private:
  struct IndexSample {
    Time time;
    protocol::LogIndex index = 0;
  };

  void ConsumeOldestSample(Time now);

  Time queueing_until_;
  // The link counts as having a backlog until this time. Set when the link is the bottleneck, and
  // entries that the upstream had over a second ago are still missing.
  Time entries_overdue_until_;

  // Samples of the upstream's log index whose entries have not arrived yet. The write rate is the
  // size of the entries between two samples, divided by the time between them. So the measured rate
  // does not depend on when the entries arrive here.
  std::deque<IndexSample> index_samples_;
  Time next_sample_at_;
  protocol::LogIndex received_index_ = 0;
  // When the upstream was at the last IndexSample that this node has reached.
  std::optional<Time> last_sample_time_;
  Time last_sample_reached_at_;
  int64_t bytes_since_sample_ = 0;
  std::deque<int64_t> write_rate_samples_;  // the latest ones, in bytes per second
  std::optional<int64_t> write_rate_;

  int64_t write_debt_bytes_ = 0;
  Time write_debt_updated_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_BACKLOG_MONITOR_H_
