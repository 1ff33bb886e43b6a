// Keeps the last log line about each subject (such as "leader") current, without letting a flapping
// state flood the log.
#ifndef TIDEMARK_NODE_LOGGING_STATE_NOTICE_LIMITER_H_
#define TIDEMARK_NODE_LOGGING_STATE_NOTICE_LIMITER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/logging/notice.h"
#include "node/logging/repetition_limiter.h"

namespace tidemark::logging {

// Rate-limits the notices that report the state of a subject, with a token bucket per subject:
// kBurstLines lines, refilled by one line every kRefillInterval. If the bucket is empty, a state
// change is delayed, and a later notice replaces it. So the log lags by at most kRefillInterval,
// and never shows states out of order. Repeats of a recurring notice are counted, and logged once a
// minute.
class StateNoticeLimiter {
 public:
  static constexpr int64_t kBurstLines = 30;
  static constexpr Duration kRefillInterval = Duration::Millis(5'000);
  static constexpr size_t kMaxSubjects = 128;

  // Returns false if `subject` is new and kMaxSubjects others are being tracked.
  bool HasSpaceFor(Time now, const std::string& subject);
  // Appends `notice` to `to_log` now, or delays it. `now` must not decrease between calls.
  // REQUIRES: HasSpaceFor(now, notice.subject)
  void Submit(Time now, Notice notice, std::vector<LoggedNotice>* to_log);
  // Drops the delayed notices about `subject`. Called when a newer notice makes them outdated, but
  // is not logged itself.
  void DropDelayed(const std::string& subject);
  // Call at deadline(). Appends the delayed notices that are due.
  void ProcessTimeouts(Time now, std::vector<LoggedNotice>* to_log);
  // Call at shutdown. Appends the notices that are still delayed.
  void Finish(Time now, std::vector<LoggedNotice>* to_log);

  // Returns when ProcessTimeouts() has something to log, or Never if no notice is delayed.
  Time deadline() const { return deadline_; }

 private:
  struct SubjectState {
    Time last_logged_at;
    Time bucket_full_at;                     // when the token bucket is full again
    std::vector<size_t> logged_text_hashes;  // to detect repeats
    bool has_state_change = false;           // the delayed notices include a state change
    uint64_t suppressed_count = 0;
    Notice last_delayed;

    Time DueTime() const;
    void Emit(Time now, uint64_t repeat_count, std::vector<LoggedNotice>* to_log);
  };

  void UpdateDeadline();

  std::map<std::string, SubjectState> subjects_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_STATE_NOTICE_LIMITER_H_
