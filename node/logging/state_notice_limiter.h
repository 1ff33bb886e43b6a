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
// kBurst lines, refilled by one line every kPause. If the bucket is empty, a state change is
// delayed, and a later notice replaces it. So the log lags by at most kPause, and never shows
// states out of order. Repeats of a recurring notice are counted, and logged once a minute.
class States {
 public:
  static constexpr int64_t kBurst = 30;
  static constexpr Duration kPause = Duration::Millis(5'000);
  static constexpr size_t kMaxSubjects = 128;

  // Returns false if `subject` is new and kMaxSubjects others are being tracked.
  bool HasSpaceFor(Time now, const std::string& subject);
  // Appends `notice` to `logged` now, or delays it. `now` must not decrease between calls.
  // REQUIRES: HasSpaceFor(now, notice.subject)
  void Take(Time now, Notice notice, std::vector<LoggedNotice>* logged);
  // Drops the delayed notices about `subject`. Called when a newer notice makes them outdated, but
  // is not logged itself.
  void Outdate(const std::string& subject);
  // Call at deadline(). Appends the delayed notices that are due.
  void PassDeadline(Time now, std::vector<LoggedNotice>* logged);
  // Call at shutdown. Appends the notices that are still delayed.
  void Finish(Time now, std::vector<LoggedNotice>* logged);

  // Returns when PassDeadline() has something to log, or Never if no notice is delayed.
  Time deadline() const { return deadline_; }

 private:
  struct Subject {
    Time reported_at;
    Time earned_at;             // when the token bucket is full again
    std::vector<size_t> texts;  // hashes of logged texts, to detect repeats
    bool changed = false;       // the delayed notices include a state change
    uint64_t held_back = 0;
    Notice last;  // the last delayed notice

    Time Due() const;
    void Emit(Time now, uint64_t again, std::vector<LoggedNotice>* logged);
  };

  void UpdateDeadline();

  std::map<std::string, Subject> subjects_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_STATE_NOTICE_LIMITER_H_
