#include "node/server/link/backlog_monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace tidemark::server {
namespace {

// The estimate of the idle round trip rises by 1 ms per second, so that it adapts to a slower
// route.
constexpr int64_t kIdleRiseDivisor = 1'000;
constexpr Duration kJitterAllowance = Duration::Millis(50);
// After a backlog is observed, the link counts as congested for this long, unless a later
// observation shows that the backlog has ended. The time must exceed the transfer time of one large
// frame, which can be seconds on a slow link.
constexpr Duration kBacklogHoldTime = Duration::Millis(3'000);
constexpr Duration kIndexSampleInterval = Duration::Millis(1'000);
constexpr size_t kMaxIndexSamples = 1'024;
constexpr size_t kMaxRateSamples = 5;
constexpr int64_t kMicrosPerSecond = 1'000'000;
// Until the write rate is measured, as after a restart, writes are assumed to use a third of the
// link's bandwidth.
constexpr int64_t kAssumedWriteShareDivisor = 3;

}  // namespace

void IdleRoundTrip::AddSample(Time now, Duration duration) {
  const int64_t rise_us = (now - std::exchange(measured_at_, now)).us / kIdleRiseDivisor;
  estimate_ = std::min(duration, Duration{estimate_.value_or(duration).us + rise_us});
}

bool IdleRoundTrip::IndicatesQueueing(Duration duration) const {
  return estimate_ && duration.us > estimate_->us * 5 / 4 + kJitterAllowance.us;
}

void BacklogMonitor::RecordQueueing(Time now, bool was_queued) {
  queueing_until_ = was_queued ? now + kBacklogHoldTime : Time();
}

void BacklogMonitor::RecordUpstreamIndex(Time now, Time sent_at, protocol::LogIndex index) {
  // An index of zero means that the upstream does not know the latest index.
  if (index == 0 && received_index_ > 0) return;
  // A new upstream may be further behind than the previous one, or have a different history. So
  // forget any recorded upstream index that is higher than `index`.
  while (!index_samples_.empty() && index_samples_.back().index > index) index_samples_.pop_back();
  if (sent_at < next_sample_at_ || index_samples_.size() == kMaxIndexSamples) return;
  next_sample_at_ = sent_at + kIndexSampleInterval;
  index_samples_.push_back({sent_at, index});
  while (!index_samples_.empty() && index_samples_.front().index <= received_index_) {
    ConsumeOldestSample(now);
  }
}

void BacklogMonitor::OnEntriesArrived(Time now, int64_t bytes, protocol::LogIndex index,
                                      bool is_link_bottleneck) {
  protocol::LogIndex from_index = std::exchange(received_index_, index);
  while (!index_samples_.empty() && index_samples_.front().index <= index) {
    if (const protocol::LogIndex sample_index = index_samples_.front().index;
        sample_index > from_index) {
      const auto part_bytes = static_cast<int64_t>(static_cast<double>(bytes) *
                                                   static_cast<double>(sample_index - from_index) /
                                                   static_cast<double>(index - from_index));
      bytes_since_sample_ += part_bytes;
      bytes -= part_bytes;
      from_index = sample_index;
    }
    ConsumeOldestSample(now);
  }
  bytes_since_sample_ += bytes;
  const bool is_overdue = is_link_bottleneck && !index_samples_.empty() &&
                          index_samples_.front().time + kIndexSampleInterval < now;
  entries_overdue_until_ = is_overdue ? now + kBacklogHoldTime : Time();
}

// Updates the estimate of the cluster's write rate. Call this when the entries up to the oldest
// IndexSample have arrived.
//
// A rate sample is the bytes between two index samples, divided by the time between them. It is
// dropped if the entries arrived much more slowly than they were written, as in a bulk import. The
// estimate is the median of recent rate samples, which ignores bursts.
void BacklogMonitor::ConsumeOldestSample(Time now) {
  const Time sample_time = index_samples_.front().time;
  index_samples_.pop_front();
  const std::optional<Time> previous_time = std::exchange(last_sample_time_, sample_time);
  const Duration transfer_time = now - std::exchange(last_sample_reached_at_, now);
  const int64_t bytes = std::exchange(bytes_since_sample_, 0);
  if (!previous_time || transfer_time * 2 > (sample_time - *previous_time) * 3) return;
  write_rate_samples_.push_back(bytes * 1'000 / (sample_time - *previous_time).ToMillis());
  if (write_rate_samples_.size() > kMaxRateSamples) write_rate_samples_.pop_front();
  std::vector<int64_t> sorted_rates(write_rate_samples_.begin(), write_rate_samples_.end());
  std::ranges::sort(sorted_rates);
  write_rate_ = sorted_rates[(sorted_rates.size() - 1) / 2];
}

int64_t BacklogMonitor::TakeSpareBytes(Time now, int64_t bytes) {
  // Earlier replies may have shown a queue on the link. While data keeps arriving, assume that the
  // queue still exists, because the next reply may be stuck behind this data. The assumption ends
  // when a reply arrives promptly or the link falls silent.
  if (now < queueing_until_) RecordQueueing(now, /*was_queued=*/true);
  const Duration elapsed =
      std::min(now - std::exchange(write_debt_updated_at_, now), kBacklogHoldTime);
  if (!write_rate_) return bytes - bytes / kAssumedWriteShareDivisor;
  // `write_debt_bytes_` is how many bytes must still arrive to keep up with the cluster's writes.
  // Received bytes reduce it first, and the rest are spare. It is capped at the writes of the last
  // kBacklogHoldTime, and is zero without a backlog.
  const int64_t max_debt_bytes =
      HasBacklog(now) ? *write_rate_ * kBacklogHoldTime.us / kMicrosPerSecond : 0;
  write_debt_bytes_ =
      std::min(write_debt_bytes_ + *write_rate_ * elapsed.us / kMicrosPerSecond, max_debt_bytes);
  const int64_t repaid_bytes = std::min(write_debt_bytes_, bytes);
  write_debt_bytes_ -= repaid_bytes;
  return bytes - repaid_bytes;
}

}  // namespace tidemark::server
