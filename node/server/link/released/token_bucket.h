// Limits the answers to forwarded reads to a small share of a congested link. The answers use the
// same connection as the log entries, so without a limit the follower could not catch up.
#ifndef TIDEMARK_NODE_SERVER_LINK_RELEASED_TOKEN_BUCKET_H_
#define TIDEMARK_NODE_SERVER_LINK_RELEASED_TOKEN_BUCKET_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "protocol/ids.h"

namespace tidemark::server {

// A token bucket, in bytes, that applies while the leader's replies wait in a queue.
class TokenBucket {
 public:
  // Resets the bucket and its estimate of the idle round-trip time, but only if the leader is a
  // different node. When the same leader returns after a stall, its replies are still queued, so a
  // new estimate would be too high.
  void LeaderChanged(const NodeId& leader) {
    if (leader.empty() || leader == leader_) return;
    *this = {};
    leader_ = leader;
  }
  // Records a reply from the leader. `took` is the round-trip time, or nullopt if the reply was so
  // late that it was presumed lost. `confirmed` means that the leader checked its leadership with a
  // majority before replying, which takes longer.
  void Replied(Time now, std::optional<Duration> took, bool confirmed) {
    if (took) {
      // Let the estimate of the idle round trip rise slowly, so that it adapts to a slower route.
      const int64_t rise = (now - std::exchange(measured_at_, now)).us / kTimePerRise;
      idle_ = std::min(*took, Duration{idle_.value_or(*took).us + rise});
      if (idle_confirmed_) idle_confirmed_->us += rise;
      if (confirmed) idle_confirmed_ = std::min(*took, idle_confirmed_.value_or(*took));
    }
    const std::optional<Duration>& idle = confirmed ? idle_confirmed_ : idle_;
    const bool was_full = std::exchange(is_full_, !took || took->us > idle->us * 5 / 4 + kJitterUs);
    if (was_full) return;
    tokens_ = kFirstTokens;
    refilled_at_ = now;
  }
  void EntriesArrived(uint64_t bytes) { Add(static_cast<int64_t>(bytes) / kEntryBytesPerToken); }
  // During a snapshot transfer, each received byte allows one byte of answers to forwarded reads.
  // So the answers may use half of the link. A snapshot has a fixed size, so the transfer still
  // finishes.
  void SnapshotArrived(uint64_t bytes) { Add(static_cast<int64_t>(bytes)); }
  bool is_full() const { return is_full_; }

  // Whether a read may be forwarded if its answer will have about `bytes` bytes.
  bool Admits(Time now, int64_t bytes) {
    if (!is_full_) return true;
    const int64_t elapsed_ms = (now - refilled_at_).ToMillis();
    refilled_at_ = refilled_at_ + Duration::Millis(elapsed_ms);
    Add(elapsed_ms * kTokensPerMs);
    return tokens_ >= std::min(bytes, kMaxTokens);
  }
  void Spend(int64_t bytes) { tokens_ -= bytes; }

 private:
  static constexpr int64_t kTimePerRise = 1'000;
  static constexpr int64_t kJitterUs = 50'000;
  static constexpr int64_t kEntryBytesPerToken = 16;
  static constexpr int64_t kTokensPerMs = 4;
  static constexpr int64_t kFirstTokens = 16 << 10;
  static constexpr int64_t kMaxTokens = 256 << 10;

  void Add(int64_t tokens) { tokens_ = std::min(tokens_ + tokens, kMaxTokens); }

  NodeId leader_;
  std::optional<Duration> idle_;
  std::optional<Duration> idle_confirmed_;
  Time measured_at_;
  bool is_full_ = false;
  int64_t tokens_ = 0;
  Time refilled_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_RELEASED_TOKEN_BUCKET_H_
