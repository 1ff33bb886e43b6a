// Judges by one sample a second whether a feed keeps up with the writes.
#ifndef TIDEMARK_NODE_REPLICA_LAG_H_
#define TIDEMARK_NODE_REPLICA_LAG_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"

namespace tidemark::replica {

class Lag {
 public:
  struct Sample {
    std::optional<Duration> age;      // of the copy, if that is known
    std::optional<uint64_t> entries;  // that the upstream has beyond the copy, if that is known
    bool upstream_lags = false;       // the upstream's own data is too old
  };

  // `seconds`: how long the copy may be behind without a gain, until the feed has shown its speed.
  explicit Lag(size_t seconds = kSeconds) : seconds_(seconds) {}

  // The verdict comes sooner on a feed that has been slow, or that may fill a hub's link.
  Lag ForNextFeed(bool was_slow, bool is_fallback) const {
    if (was_slow && is_fresh()) return Lag(0);
    return Lag(was_slow || is_fallback ? kSecondsForFallback : kSeconds);
  }
  // The copy is fresh.
  void AddFresh() {
    behind_.clear();
    gains_ = false;
    lasting_seconds_ = 0;
    ++fresh_seconds_;
    if (!is_test() || KeepsUp()) seconds_ = kSeconds;
  }
  // The copy is too old, or a load has gained no key.
  void AddBehind(const Sample& now) {
    fresh_seconds_ = 0;
    behind_.push_back(now);
    if (behind_.size() <= seconds_) return;
    gains_ = !is_test() && Gains(now);
    lasting_seconds_ = gains_ ? 0 : lasting_seconds_ + 1;
    if (gains_) seconds_ = kSeconds;
    if (behind_.size() > kSeconds) behind_.pop_front();
  }

  // For how many samples in a row the copy has gained nothing on what it was ten seconds before.
  size_t lasting_seconds() const { return lasting_seconds_; }
  // Whether the copy has been behind for some seconds, although the upstream is not.
  bool IsDueToLink() const {
    return (behind_.size() >= 3 || lasting_seconds_ > 0) && !behind_.back().upstream_lags;
  }
  // Whether one sample that is behind is enough for a verdict.
  bool is_test() const { return seconds_ == 0; }
  bool is_catching_up() const { return gains_; }
  bool is_fresh() const { return fresh_seconds_ > 0; }
  bool KeepsUp() const { return fresh_seconds_ >= kSeconds; }

 private:
  static constexpr size_t kSeconds = 10;
  static constexpr size_t kSecondsForFallback = 3;

  // The age falls only when a whole backlog has arrived, so the entries count too. A single
  // large entry may take any time. A link must gain a hundredth in each second, because feeds that
  // only just fit into it would stay behind for many minutes.
  bool Gains(const Sample& now) const {
    const int64_t percent = now.upstream_lags ? 100 : 100 - (std::ssize(behind_) - 1);
    const std::optional<Duration>& age = behind_.front().age;
    if (now.age && age && *now.age * 100 < *age * percent) return true;
    if (now.upstream_lags || !now.entries) return false;
    const auto is_counted = [](const Sample& one) { return one.entries.has_value(); };
    const uint64_t before = std::ranges::find_if(behind_, is_counted)->entries.value_or(0);
    return *now.entries <= 1 || *now.entries * 100 < before * static_cast<uint64_t>(percent);
  }

  size_t seconds_;
  std::deque<Sample> behind_;
  bool gains_ = false;  // by the last sample
  size_t lasting_seconds_ = 0;
  size_t fresh_seconds_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAG_H_
