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

class LagTracker {
 public:
  struct Sample {
    std::optional<Duration> age;  // how stale the replica's copy is, if known
    // How many entries the copy is behind the upstream, if known.
    std::optional<uint64_t> entries_behind;
    bool is_upstream_lagging = false;  // the upstream's own data is too old
    bool is_fallback = false;          // the upstream is not the first in the configured list
    bool outpaces_writes = false;      // changes arrive over 25% faster than the usual write rate
  };

  // Returns the lag tracker to use after switching upstreams. The replica gets less time to catch
  // up if the new upstream was slow before, or is a fallback (not the first choice). A fallback's
  // traffic may take bandwidth from the preferred upstream.
  LagTracker ForNextUpstream(bool was_slow, bool is_fallback) const {
    LagTracker tracker;
    if (was_slow || is_fallback) tracker.trust_level_ = TrustLevel::kUnproven;
    if (was_slow && is_fresh()) tracker.trust_level_ = TrustLevel::kRetryingSlowUpstream;
    tracker.lagging_seconds_ = lagging_seconds_;
    return tracker;
  }
  void AddFreshSample() {
    lagging_samples_.clear();
    is_catching_up_ = false;
    stalled_seconds_ = 0;
    ++fresh_seconds_;
    if (IsKeepingUp()) lagging_seconds_ = 0;
    if (!is_retrying_slow_upstream() || IsKeepingUp()) trust_level_ = TrustLevel::kTrusted;
  }
  // Records a sample in which the replica's copy is too old, or a full load has received no keys.
  void AddLaggingSample(const Sample& sample) {
    fresh_seconds_ = 0;
    lagging_samples_.push_back(sample);
    ++lagging_seconds_;
    if (sample.is_fallback && trust_level_ == TrustLevel::kTrusted) {
      trust_level_ = TrustLevel::kProvenFallback;
    }
    if (lagging_samples_.size() <= GraceSeconds()) return;
    is_catching_up_ = !is_retrying_slow_upstream() && IsMakingProgress(sample);
    const bool is_tolerated =
        is_catching_up_ || (!is_retrying_slow_upstream() && MayBeBulkImport(sample));
    stalled_seconds_ = is_tolerated ? 0 : stalled_seconds_ + 1;
    if (is_tolerated) trust_level_ = TrustLevel::kTrusted;
    if (lagging_samples_.size() > kWindowSeconds) lagging_samples_.pop_front();
  }

  // For how many consecutive seconds, after a grace period, the replica's copy has lagged without
  // catching up.
  size_t stalled_seconds() const { return stalled_seconds_; }
  // Whether the link is the likely cause of the lag: the replica's copy keeps lagging, although the
  // upstream does not.
  bool IsDueToLink() const {
    return (lagging_samples_.size() >= 3 || stalled_seconds_ > 0) &&
           !lagging_samples_.back().is_upstream_lagging;
  }
  // Whether the replica is retrying an upstream that was slow before. Lag then gets no grace
  // period.
  bool is_retrying_slow_upstream() const {
    return trust_level_ == TrustLevel::kRetryingSlowUpstream;
  }
  bool is_catching_up() const { return is_catching_up_; }
  bool is_fresh() const { return fresh_seconds_ > 0; }
  bool IsKeepingUp() const { return fresh_seconds_ >= kWindowSeconds; }

 private:
  enum class TrustLevel {
    kRetryingSlowUpstream,  // the replica was up to date, and is retrying an upstream that was slow
    // The upstream was slow or is not the first choice, and has not reduced the lag yet.
    kUnproven,
    kProvenFallback,  // the upstream is not the first choice, but has kept up or reduced the lag
    kTrusted,
  };

  static constexpr size_t kWindowSeconds = 10;
  static constexpr size_t kMaxImportSeconds = 30;

  // Returns for how many seconds the replica's copy may lag without progress.
  size_t GraceSeconds() const {
    switch (trust_level_) {
      case TrustLevel::kRetryingSlowUpstream:
        return 0;
      case TrustLevel::kUnproven:
        return 3;
      case TrustLevel::kProvenFallback:
        return 6;
      case TrustLevel::kTrusted:
        break;
    }
    return kWindowSeconds;
  }

  // Returns the percentage by which the replica's lag must shrink each second to count as progress.
  // - If the upstream itself lags, any reduction is enough.
  // - Otherwise at least 1% is required. A slower replica would stay behind for many minutes.
  // - On a fallback upstream, 3% or about 150 ms is required, whichever is less, but at least 1%.
  //   The fallback's traffic may take bandwidth that the preferred upstream needs to catch up.
  static int64_t RequiredProgressPercent(const Sample& sample) {
    if (sample.is_upstream_lagging) return 0;
    if (!sample.is_fallback || !sample.age) return 1;
    return std::clamp<int64_t>(15'000 / (sample.age->ToMillis() + 1), 1, 3);
  }

  // Whether to tolerate the lag because a bulk import may be causing it. The sign is an upstream
  // that lags itself, but sends data faster than the usual write rate. The tolerance is limited in
  // time, because the write rate may have risen permanently.
  bool MayBeBulkImport(const Sample& sample) const {
    return sample.is_upstream_lagging && sample.outpaces_writes &&
           lagging_seconds_ <= kMaxImportSeconds;
  }

  // Whether the replica is catching up fast enough. Either the age of its data or the number of
  // missing entries must be dropping. Age alone is not enough to tell, because it drops only after
  // a whole backlog has arrived. A single missing entry also counts as progress, because it may be
  // very large. If the upstream itself lags, only the age counts.
  bool IsMakingProgress(const Sample& sample) const {
    const int64_t target_percent =
        100 - RequiredProgressPercent(sample) * (std::ssize(lagging_samples_) - 1);
    const std::optional<Duration>& oldest_age = lagging_samples_.front().age;
    if (sample.age && oldest_age && *sample.age * 100 < *oldest_age * target_percent) return true;
    if (sample.is_upstream_lagging || !sample.entries_behind) return false;
    const auto has_entry_count = [](const Sample& earlier) {
      return earlier.entries_behind.has_value();
    };
    const uint64_t entries_before =
        std::ranges::find_if(lagging_samples_, has_entry_count)->entries_behind.value_or(0);
    return *sample.entries_behind <= 1 ||
           *sample.entries_behind * 100 < entries_before * static_cast<uint64_t>(target_percent);
  }

  TrustLevel trust_level_ = TrustLevel::kTrusted;
  std::deque<Sample> lagging_samples_;
  bool is_catching_up_ = false;  // whether the last sample showed the lag shrinking
  size_t stalled_seconds_ = 0;
  size_t fresh_seconds_ = 0;
  // The seconds of lag since IsKeepingUp() was last true. A direct switch to another upstream does
  // not reset this count. Having no upstream, or receiving keys during a full load, does.
  size_t lagging_seconds_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAG_TRACKER_H_
