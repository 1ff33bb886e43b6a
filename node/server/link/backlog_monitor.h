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
  void Measure(Time now, Duration took);
  // Whether a reply that takes this long must have waited in a queue.
  bool HasQueued(Duration took) const;
  Duration value() const { return idle_.value_or(Duration()); }

 private:
  std::optional<Duration> idle_;
  Time measured_at_;
};

class Backlog {
 public:
  // Records whether a short reply was delayed by a queue on the link.
  void NoteQueue(Time now, bool has_queued);
  // Records that the upstream was at log index `index` when it answered a probe sent at `asked_at`.
  void NoteUpstream(Time now, Time asked_at, protocol::LogIndex index);
  // Records that the entries up to `index` have arrived. `link_limits` means that the link is the
  // bottleneck, rather than something on this node such as a slow disk.
  void EntriesArrived(Time now, int64_t bytes, protocol::LogIndex index, bool link_limits);
  // Takes the number of bytes just received, and subtracts the bytes needed to keep up with the
  // cluster's ongoing writes. Returns the remaining, spare bytes.
  int64_t TakeSpare(Time now, int64_t bytes);

  // The rate of the cluster's writes in bytes per second, or zero until it has been measured.
  int64_t write_rate() const { return write_rate_.value_or(0); }
  bool exists(Time now) const { return now < queued_until_ || now < overdue_until_; }

 private:
  struct Mark {
    Time at;
    protocol::LogIndex index = 0;
  };

  void PassFirstMark(Time now);

  Time queued_until_;
  // The link counts as having a backlog until this time. Set when the link is the bottleneck, and
  // entries that the upstream had over a second ago are still missing.
  Time overdue_until_;

  // A Mark records the upstream's log index at a point in time. The write rate is the size of the
  // entries between two marks, divided by the time between the marks. So the measured rate does not
  // depend on when the entries arrive here.
  std::deque<Mark> marks_;  // upstream log indexes whose entries have not arrived yet
  Time next_mark_;
  protocol::LogIndex reached_ = 0;
  // When the upstream was at the last sampled log index (Mark) that this node has reached.
  std::optional<Time> last_mark_;
  Time last_mark_reached_;
  int64_t bytes_since_mark_ = 0;
  std::deque<int64_t> rates_;  // the latest samples of the write rate, in bytes per second
  std::optional<int64_t> write_rate_;

  int64_t owed_to_writes_ = 0;
  Time owed_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_BACKLOG_MONITOR_H_
