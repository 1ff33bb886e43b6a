// Measures the link on which a follower or a read replica gets its entries: whether the link has a
// backlog, and how much of what it carries the writes leave free.
#ifndef TIDEMARK_NODE_SERVER_READS_BACKLOG_H_
#define TIDEMARK_NODE_SERVER_READS_BACKLOG_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"
#include "protocol/session.h"

namespace tidemark::server {

// The round trip of a link without a queue.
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
  // A short reply has waited in a queue, or has not.
  void NoteQueue(Time now, bool has_queued);
  // The upstream had `index` when it answered a question that was sent at `asked_at`.
  void NoteUpstream(Time now, Time asked_at, protocol::LogIndex index);
  // Entries up to `index` have arrived. `link_limits`: nothing here, such as a slow disk, keeps the
  // upstream from sending more.
  void EntriesArrived(Time now, int64_t bytes, protocol::LogIndex index, bool link_limits);
  // Returns how many of the `bytes` that have just arrived are beyond the rate of the writes.
  int64_t TakeSpare(Time now, int64_t bytes);

  // In bytes a second; zero until it is measured.
  int64_t write_rate() const { return write_rate_.value_or(0); }
  bool exists(Time now) const { return now < queued_until_ || now < overdue_until_; }

 private:
  struct Mark {
    Time at;
    protocol::LogIndex index = 0;
  };

  void PassFirstMark(Time now);

  Time queued_until_;
  Time overdue_until_;  // entries arrive, but those that the upstream has named are late

  // The bytes between two marks give the rate of the writes, however late these bytes arrive.
  std::deque<Mark> marks_;  // that the entries have not reached
  Time next_mark_;
  protocol::LogIndex reached_ = 0;
  std::optional<Time> last_mark_;  // `at` of the last mark that was reached
  Time last_mark_reached_;
  int64_t bytes_since_mark_ = 0;
  std::deque<int64_t> rates_;  // the latest samples, in bytes a second
  std::optional<int64_t> write_rate_;

  int64_t owed_to_writes_ = 0;
  Time owed_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_BACKLOG_H_
