// Gives the answers to forwarded reads a small share of a link that is full. They take the same
// connection as the entries, so without a limit they would keep the follower behind.
#ifndef TIDEMARK_NODE_SERVER_READS_RELEASED_TOKEN_BUCKET_H_
#define TIDEMARK_NODE_SERVER_READS_RELEASED_TOKEN_BUCKET_H_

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
  // After a stall, the same leader is heard again behind a queue, which is no idle link to measure.
  void LeaderChanged(const NodeId& leader) {
    if (leader.empty() || leader == leader_) return;
    *this = {};
    leader_ = leader;
  }
  // A reply of the leader has taken `took`; nullopt if it had been given up for lost.
  // `confirmed`: the leader has asked a majority first, which takes a round trip of its own.
  void Replied(Time now, std::optional<Duration> took, bool confirmed) {
    if (took) {
      // The idle round trip rises slowly, because the route may have changed.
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
  // A snapshot ends however slowly it comes, so answers may have half of the link meanwhile.
  void SnapshotArrived(uint64_t bytes) { Add(static_cast<int64_t>(bytes)); }
  bool is_full() const { return is_full_; }

  // Whether an answer of about so many bytes may be asked for.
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

#endif  // TIDEMARK_NODE_SERVER_READS_RELEASED_TOKEN_BUCKET_H_
