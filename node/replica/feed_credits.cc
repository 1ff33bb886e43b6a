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
constexpr uint64_t kWindowGain = 4;
// How long the upstream may batch changes while no client waits for one. Batching saves work,
// because the upstream's cost is mostly per page, not per change.
constexpr Duration kRelaxedDelay = Duration::Millis(10);

}  // namespace

void Credits::Received(Time now, size_t bytes, Duration round_trip) {
  if (now >= period_ends_) {
    period_ends_ = now + round_trip;
    bytes_before_ = std::exchange(bytes_now_, 0);
  }
  bytes_now_ += bytes;
  unacknowledged_bytes_ += bytes;
  ++received_;
}

// Keeps enough flow-control credits outstanding for all pages of one round trip, so that the
// upstream never has to delay a change for lack of a credit.
uint64_t Credits::TakeDue(Duration round_trip, bool urgent) {
  const auto under_way = static_cast<uint64_t>(round_trip.us / protocol::kFeedInterval.us);
  const uint64_t wanted =
      received_ + std::min(under_way + kSpareCredits + kCreditsPerBatch, protocol::kMaxFeedCredits);
  // Send a flow-control credit early if many received bytes are unacknowledged, because a credit
  // also acknowledges them. The upstream stops sending while too many bytes are unacknowledged.
  const bool acknowledges = unacknowledged_bytes_ >= protocol::kMinFeedWindow / 2;
  const bool hurries = urgent && !urgent_ && sent_ < received_ + protocol::kMaxFeedCredits;
  if (sent_ + kCreditsPerBatch > wanted && !acknowledges && !hurries) return 0;
  urgent_ = urgent;
  const uint64_t due = std::max(wanted, sent_ + 1) - sent_;
  sent_ += due;
  unacknowledged_bytes_ = 0;
  return due;
}

protocol::FeedRequest Credits::Request(const std::string& prefix) const {
  return {.kind = protocol::FeedRequest::Kind::kCredit,
          .prefix = prefix,
          .received = received_,
          .max_age = delay(),
          .window = window()};
}

Duration Credits::delay() const { return urgent_ ? Duration() : kRelaxedDelay; }

uint64_t Credits::window() const {
  const uint64_t window = kWindowGain * std::max(bytes_now_, bytes_before_);
  return window > protocol::kFeedWindow ? std::min(window, protocol::kMaxFeedWindow) : 0;
}

}  // namespace tidemark::replica
