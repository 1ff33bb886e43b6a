#include "node/replica/feed_credits.h"

#include <algorithm>
#include <utility>

namespace tidemark::replica {
namespace {

// Extra flow-control credits, beyond those needed to cover one round trip. Each allows one page of
// changes.
constexpr uint64_t kSpareCredits = 16;
// Flow-control credits are normally sent in batches of this size. The upstream's cost is mostly per
// packet, not per credit.
constexpr uint64_t kCreditsPerBatch = 32;
// While the flow-control window limits throughput, it grows by this factor per round trip.
constexpr uint64_t kWindowGrowthFactor = 4;
// How long the upstream may batch changes while no client waits for one. Batching saves work,
// because the upstream's cost is mostly per page, not per change.
constexpr Duration kIdleBatchingDelay = Duration::Millis(10);

}  // namespace

void FeedCredits::OnPageReceived(Time now, size_t bytes, Duration round_trip) {
  if (now >= period_ends_at_) {
    period_ends_at_ = now + round_trip;
    previous_period_bytes_ = std::exchange(current_period_bytes_, 0);
  }
  current_period_bytes_ += bytes;
  unacknowledged_bytes_ += bytes;
  ++pages_received_;
}

// Keeps enough flow-control credits outstanding for all pages of one round trip, so that the
// upstream never has to delay a change for lack of a credit.
uint64_t FeedCredits::TakeDueCredits(Duration round_trip, bool is_urgent) {
  const auto pages_in_flight =
      static_cast<uint64_t>(round_trip.us / protocol::kMinFeedPushInterval.us);
  const uint64_t target_credits =
      pages_received_ +
      std::min(pages_in_flight + kSpareCredits + kCreditsPerBatch, protocol::kMaxFeedCredits);
  // Send a flow-control credit early if many received bytes are unacknowledged, because a credit
  // also acknowledges them. The upstream stops sending while too many bytes are unacknowledged.
  const bool should_acknowledge = unacknowledged_bytes_ >= protocol::kMinFeedWindowBytes / 2;
  const bool became_urgent =
      is_urgent && !is_urgent_ && credits_sent_ < pages_received_ + protocol::kMaxFeedCredits;
  if (credits_sent_ + kCreditsPerBatch > target_credits && !should_acknowledge && !became_urgent) {
    return 0;
  }
  is_urgent_ = is_urgent;
  const uint64_t due_credits = std::max(target_credits, credits_sent_ + 1) - credits_sent_;
  credits_sent_ += due_credits;
  unacknowledged_bytes_ = 0;
  return due_credits;
}

protocol::FeedRequest FeedCredits::MakeCreditRequest(const std::string& prefix) const {
  return {.kind = protocol::FeedRequest::Kind::kCredit,
          .prefix = prefix,
          .received_pages = pages_received_,
          .max_age = batching_delay(),
          .window_bytes = window_bytes()};
}

Duration FeedCredits::batching_delay() const {
  return is_urgent_ ? Duration() : kIdleBatchingDelay;
}

uint64_t FeedCredits::window_bytes() const {
  const uint64_t window =
      kWindowGrowthFactor * std::max(current_period_bytes_, previous_period_bytes_);
  return window > protocol::kDefaultFeedWindowBytes
             ? std::min(window, protocol::kMaxFeedWindowBytes)
             : 0;
}

}  // namespace tidemark::replica
