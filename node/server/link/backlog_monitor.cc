#include "node/server/link/backlog_monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace tidemark::server {
namespace {

// The estimate of the idle round trip rises by 1 ms per second, so that it adapts to a slower
// route.
constexpr int64_t kTimePerRise = 1'000;
constexpr Duration kJitter = Duration::Millis(50);
// After a backlog is observed, the link counts as congested for this long, unless a later
// observation shows that the backlog has ended. The time must exceed the transfer time of one large
// frame, which can be seconds on a slow link.
constexpr Duration kEvidenceHoldsFor = Duration::Millis(3'000);
constexpr Duration kBetweenMarks = Duration::Millis(1'000);
constexpr size_t kMaxMarks = 1'024;
constexpr size_t kRateSamples = 5;
constexpr int64_t kMicrosPerSecond = 1'000'000;
// Until the write rate is measured, as after a restart, writes are assumed to use a third of the
// link's bandwidth.
constexpr int64_t kLinkPerAssumedWrites = 3;

}  // namespace

void IdleRoundTrip::Measure(Time now, Duration took) {
  const int64_t rise = (now - std::exchange(measured_at_, now)).us / kTimePerRise;
  idle_ = std::min(took, Duration{idle_.value_or(took).us + rise});
}

bool IdleRoundTrip::HasQueued(Duration took) const {
  return idle_ && took.us > idle_->us * 5 / 4 + kJitter.us;
}

void Backlog::NoteQueue(Time now, bool has_queued) {
  queued_until_ = has_queued ? now + kEvidenceHoldsFor : Time();
}

void Backlog::NoteUpstream(Time now, Time asked_at, protocol::LogIndex index) {
  // An index of zero means that the upstream does not know the latest index.
  if (index == 0 && reached_ > 0) return;
  // A new upstream may be further behind than the previous one, or have a different history. So
  // forget any recorded upstream index that is higher than `index`.
  while (!marks_.empty() && marks_.back().index > index) marks_.pop_back();
  if (asked_at < next_mark_ || marks_.size() == kMaxMarks) return;
  next_mark_ = asked_at + kBetweenMarks;
  marks_.push_back({asked_at, index});
  while (!marks_.empty() && marks_.front().index <= reached_) PassFirstMark(now);
}

void Backlog::EntriesArrived(Time now, int64_t bytes, protocol::LogIndex index, bool link_limits) {
  protocol::LogIndex from = std::exchange(reached_, index);
  while (!marks_.empty() && marks_.front().index <= index) {
    if (const protocol::LogIndex mark = marks_.front().index; mark > from) {
      const auto part =
          static_cast<int64_t>(static_cast<double>(bytes) * static_cast<double>(mark - from) /
                               static_cast<double>(index - from));
      bytes_since_mark_ += part;
      bytes -= part;
      from = mark;
    }
    PassFirstMark(now);
  }
  bytes_since_mark_ += bytes;
  const bool is_overdue = link_limits && !marks_.empty() && marks_.front().at + kBetweenMarks < now;
  overdue_until_ = is_overdue ? now + kEvidenceHoldsFor : Time();
}

// Updates the estimate of the cluster's write rate. Each Mark is the upstream's log index at some
// time. Call this when the entries up to the oldest Mark have arrived.
//
// A sample is the bytes between two Marks, divided by the time between them. It is dropped if the
// entries arrived much more slowly than they were written, as in a bulk import. The estimate is the
// median of recent samples, which ignores bursts.
void Backlog::PassFirstMark(Time now) {
  const Time at = marks_.front().at;
  marks_.pop_front();
  const std::optional<Time> last = std::exchange(last_mark_, at);
  const Duration carried_in = now - std::exchange(last_mark_reached_, now);
  const int64_t bytes = std::exchange(bytes_since_mark_, 0);
  if (!last || carried_in * 2 > (at - *last) * 3) return;
  rates_.push_back(bytes * 1'000 / (at - *last).ToMillis());
  if (rates_.size() > kRateSamples) rates_.pop_front();
  std::vector<int64_t> sorted(rates_.begin(), rates_.end());
  std::ranges::sort(sorted);
  write_rate_ = sorted[(sorted.size() - 1) / 2];
}

int64_t Backlog::TakeSpare(Time now, int64_t bytes) {
  // Earlier replies may have shown a queue on the link. While data keeps arriving, assume that the
  // queue still exists, because the next reply may be stuck behind this data. The assumption ends
  // when a reply arrives promptly or the link falls silent.
  if (now < queued_until_) NoteQueue(now, /*has_queued=*/true);
  const Duration elapsed = std::min(now - std::exchange(owed_at_, now), kEvidenceHoldsFor);
  if (!write_rate_) return bytes - bytes / kLinkPerAssumedWrites;
  // `owed_to_writes_` is how many bytes must still arrive to keep up with the cluster's writes.
  // Received bytes reduce it first, and the rest are spare. It is capped at the writes of the last
  // kEvidenceHoldsFor, and is zero without a backlog.
  const int64_t most = exists(now) ? *write_rate_ * kEvidenceHoldsFor.us / kMicrosPerSecond : 0;
  owed_to_writes_ = std::min(owed_to_writes_ + *write_rate_ * elapsed.us / kMicrosPerSecond, most);
  const int64_t paid = std::min(owed_to_writes_, bytes);
  owed_to_writes_ -= paid;
  return bytes - paid;
}

}  // namespace tidemark::server
