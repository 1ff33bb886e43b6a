#include "node/replica/credits.h"

#include <algorithm>
#include <utility>

namespace tidemark::replica {
namespace {

// Beside those that are under way for a round trip.
constexpr uint64_t kSpareCredits = 16;
// To wake up for a packet costs an upstream far more than the credits in it.
constexpr uint64_t kCreditsPerBatch = 32;
// While the window is what limits a feed, it grows by this factor in each round trip.
constexpr uint64_t kWindowGain = 4;
// To send a page costs an upstream about the same, however many small changes it has.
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

// With a credit for each page that can be pushed in a round trip, no change waits for one.
uint64_t Credits::TakeDue(Duration round_trip, bool urgent) {
  const auto under_way = static_cast<uint64_t>(round_trip.us / protocol::kFeedInterval.us);
  const uint64_t wanted =
      received_ + std::min(under_way + kSpareCredits + kCreditsPerBatch, protocol::kMaxFeedCredits);
  // Only a credit acknowledges pages. So one is also sent while there are enough: otherwise the
  // upstream could wait for ever, however many it has left.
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
