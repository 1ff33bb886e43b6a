// Judges by one sample a second whether a feed keeps up with the writes.
#ifndef TIDEMARK_NODE_REPLICA_LAG_H_
#define TIDEMARK_NODE_REPLICA_LAG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"

namespace tidemark::replica {

class Lag {
 public:
  struct Sample {
    std::optional<Duration> age;  // of the copy, if that is known
    uint64_t entries = 0;         // that the upstream has beyond the copy
    bool upstream_lags = false;   // the upstream's own data is too old
  };

  // `is_strict`: the first sample that is behind counts as a lasting lag, until the feed keeps up.
  explicit Lag(bool is_strict = false) : is_strict_(is_strict) {}

  // The copy is fresh.
  void AddFresh() {
    behind_.clear();
    lasting_seconds_ = 0;
    ++fresh_seconds_;
    is_strict_ = is_strict_ && !KeepsUp();
  }
  // The copy is too old, or a load has gained no key.
  void AddBehind(const Sample& now) {
    fresh_seconds_ = 0;
    behind_.push_back(now);
    const bool is_long = behind_.size() > kSeconds;
    const bool lasts = is_strict_ || (is_long && !Gains(behind_.front(), now));
    lasting_seconds_ = lasts ? lasting_seconds_ + 1 : 0;
    if (is_long) behind_.pop_front();
  }

  // For how many samples in a row the copy has gained nothing on what it was ten seconds before.
  size_t lasting_seconds() const { return lasting_seconds_; }
  // Whether the copy has been behind for some seconds, although the upstream is not.
  bool IsDueToLink() const {
    return behind_.size() >= (is_strict_ ? 1 : 3) && !behind_.back().upstream_lags;
  }
  bool is_fresh() const { return fresh_seconds_ > 0; }
  bool is_strict() const { return is_strict_; }
  bool KeepsUp() const { return fresh_seconds_ >= kSeconds; }

 private:
  static constexpr size_t kSeconds = 10;

  // The age falls only when a whole backlog has arrived, so the entries count too. A single
  // large entry may take any time.
  static bool Gains(const Sample& before, const Sample& now) {
    if (now.age && before.age && *now.age < *before.age) return true;
    return !now.upstream_lags && (now.entries <= 1 || now.entries < before.entries);
  }

  bool is_strict_;
  std::deque<Sample> behind_;
  size_t lasting_seconds_ = 0;
  size_t fresh_seconds_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAG_H_
