// Decides, from one sample per second, whether a replica keeps up with the cluster's writes.
#ifndef TIDEMARK_NODE_REPLICA_LAG_TRACKER_H_
#define TIDEMARK_NODE_REPLICA_LAG_TRACKER_H_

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
    std::optional<Duration> age;      // how stale the replica's copy is, if known
    std::optional<uint64_t> entries;  // how many entries the copy is behind the upstream, if known
    bool upstream_lags = false;       // the upstream's own data is too old
    bool is_fallback = false;         // the upstream is not the first in the configured list
    bool outpaces_writes = false;     // changes arrive over 25% faster than the usual write rate
  };

  // Returns the lag tracker to use after switching upstreams. The replica gets less time to catch
  // up if the new upstream was slow before, or is a fallback (not the first choice). A fallback's
  // traffic may take bandwidth from the preferred upstream.
  Lag ForNextFeed(bool was_slow, bool is_fallback) const {
    Lag next;
    if (was_slow || is_fallback) next.state_ = State::kOnProbation;
    if (was_slow && is_fresh()) next.state_ = State::kTest;
    next.behind_seconds_ = behind_seconds_;
    return next;
  }
  void AddFresh() {
    behind_.clear();
    gains_ = false;
    lasting_seconds_ = 0;
    ++fresh_seconds_;
    if (KeepsUp()) behind_seconds_ = 0;
    if (!is_test() || KeepsUp()) state_ = State::kTrusted;
  }
  // Records a sample in which the replica's copy is too old, or a full load has received no keys.
  void AddBehind(const Sample& now) {
    fresh_seconds_ = 0;
    behind_.push_back(now);
    ++behind_seconds_;
    if (now.is_fallback && state_ == State::kTrusted) state_ = State::kProvenFallback;
    if (behind_.size() <= GraceSeconds()) return;
    gains_ = !is_test() && Gains(now);
    const bool is_kept = gains_ || (!is_test() && MayBeImport(now));
    lasting_seconds_ = is_kept ? 0 : lasting_seconds_ + 1;
    if (is_kept) state_ = State::kTrusted;
    if (behind_.size() > kSeconds) behind_.pop_front();
  }

  // For how many consecutive seconds, after a grace period, the replica's copy has lagged without
  // catching up.
  size_t lasting_seconds() const { return lasting_seconds_; }
  // Whether the link is the likely cause of the lag: the replica's copy keeps lagging, although the
  // upstream does not.
  bool IsDueToLink() const {
    return (behind_.size() >= 3 || lasting_seconds_ > 0) && !behind_.back().upstream_lags;
  }
  // Whether the replica is retrying an upstream that was slow before. Lag then gets no grace
  // period.
  bool is_test() const { return state_ == State::kTest; }
  bool is_catching_up() const { return gains_; }
  bool is_fresh() const { return fresh_seconds_ > 0; }
  bool KeepsUp() const { return fresh_seconds_ >= kSeconds; }

 private:
  enum class State {
    kTest,  // the replica was up to date, and is retrying an upstream that was slow
    // The upstream was slow or is not the first choice, and has not reduced the lag yet.
    kOnProbation,
    kProvenFallback,  // the upstream is not the first choice, but has kept up or reduced the lag
    kTrusted,
  };

  static constexpr size_t kSeconds = 10;
  static constexpr size_t kSecondsForImport = 30;

  // Returns for how many seconds the replica's copy may lag without progress.
  size_t GraceSeconds() const {
    switch (state_) {
      case State::kTest:
        return 0;
      case State::kOnProbation:
        return 3;
      case State::kProvenFallback:
        return 6;
      case State::kTrusted:
        break;
    }
    return kSeconds;
  }

  // Returns the percentage by which the replica's lag must shrink each second to count as progress.
  // - If the upstream itself lags, any reduction is enough.
  // - Otherwise at least 1% is required. A slower replica would stay behind for many minutes.
  // - On a fallback upstream, 3% or about 150 ms is required, whichever is less, but at least 1%.
  //   The fallback's traffic may take bandwidth that the preferred upstream needs to catch up.
  static int64_t PercentToGain(const Sample& now) {
    if (now.upstream_lags) return 0;
    if (!now.is_fallback || !now.age) return 1;
    return std::clamp<int64_t>(15'000 / (now.age->ToMillis() + 1), 1, 3);
  }

  // Whether to tolerate the lag because a bulk import may be causing it. The sign is an upstream
  // that lags itself, but sends data faster than the usual write rate. The tolerance is limited in
  // time, because the write rate may have risen permanently.
  bool MayBeImport(const Sample& now) const {
    return now.upstream_lags && now.outpaces_writes && behind_seconds_ <= kSecondsForImport;
  }

  // Whether the replica is catching up fast enough. Either the age of its data or the number of
  // missing entries must be dropping. Age alone is not enough to tell, because it drops only after
  // a whole backlog has arrived. A single missing entry also counts as progress, because it may be
  // very large. If the upstream itself lags, only the age counts.
  bool Gains(const Sample& now) const {
    const int64_t percent = 100 - PercentToGain(now) * (std::ssize(behind_) - 1);
    const std::optional<Duration>& age = behind_.front().age;
    if (now.age && age && *now.age * 100 < *age * percent) return true;
    if (now.upstream_lags || !now.entries) return false;
    const auto is_counted = [](const Sample& one) { return one.entries.has_value(); };
    const uint64_t before = std::ranges::find_if(behind_, is_counted)->entries.value_or(0);
    return *now.entries <= 1 || *now.entries * 100 < before * static_cast<uint64_t>(percent);
  }

  State state_ = State::kTrusted;
  std::deque<Sample> behind_;
  bool gains_ = false;  // whether the last sample showed the lag shrinking
  size_t lasting_seconds_ = 0;
  size_t fresh_seconds_ = 0;
  // The seconds of lag since KeepsUp() was last true. A direct switch to another upstream does not
  // reset this count. Having no upstream, or receiving keys during a full load, does.
  size_t behind_seconds_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAG_TRACKER_H_
