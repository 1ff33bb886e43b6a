// Prevents a log from being flooded by repeated events: the first one is logged, and those that
// follow within a minute are counted.
#ifndef TIDEMARK_NODE_LOGGING_REPETITION_LIMITER_H_
#define TIDEMARK_NODE_LOGGING_REPETITION_LIMITER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "node/logging/notice.h"

namespace tidemark::logging {

// A notice that is to be logged.
struct LoggedNotice {
  Notice notice;
  // The number of suppressed notices that this one summarizes, including itself. 0 for an ordinary
  // notice.
  uint64_t repeat_count = 0;
  Duration repeat_period;  // the period in which the suppressed notices arrived
};

// Rate-limits notices by kind, which defaults to the notice's text. In a kind's first minute, up to
// kMaxDistinctTexts distinct texts are logged, once each. After that, one line per minute shows the
// last suppressed notice and how many were suppressed. A minute with nothing to suppress resets the
// kind.
class RepetitionLimiter {
 public:
  static constexpr Duration kWindow = Duration::Millis(60'000);
  static constexpr size_t kMaxDistinctTexts = 10;
  // The most kinds of notice that are tracked separately. Further kinds share one rate limit, so
  // that arbitrary texts cannot grow the log or its memory without bound.
  static constexpr size_t kMaxKinds = 128;

  // Appends `notice` to `to_log` unless it is suppressed. Pass `kind` if the notice may repeat with
  // a different text; if `kind` is empty, the text is the kind. `now` must not decrease between
  // calls.
  void Submit(Time now, Notice notice, std::string_view kind, std::vector<LoggedNotice>* to_log);
  // Call at deadline(). Appends a summary of the suppressed notices for each window that has ended.
  void ProcessTimeouts(Time now, std::vector<LoggedNotice>* to_log);
  // Call at shutdown. Appends summaries of the notices that are still suppressed.
  void Finish(Time now, std::vector<LoggedNotice>* to_log);

  // Returns when ProcessTimeouts() has something to log, or Never if no notice is suppressed.
  Time deadline() const { return deadline_; }

 private:
  struct KindState {
    Time window_start;
    std::vector<size_t> logged_text_hashes;
    bool is_flooded = false;  // suppress everything for the rest of this window
    uint64_t suppressed_count = 0;
    Notice last_suppressed;
  };

  KindState& FindOrAddKind(Time now, const Notice& notice, std::string_view kind);
  static void ReportSuppressed(Time now, KindState* state, std::vector<LoggedNotice>* to_log);

  std::map<std::string, KindState, std::less<>> states_by_kind_;
  Time next_window_end_ = Time::Never();  // the earliest end of any kind's window
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_REPETITION_LIMITER_H_
