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
  uint64_t again = 0;
  Duration within;  // the period in which the suppressed notices arrived
};

// Rate-limits notices by kind, which defaults to the notice's text. In a kind's first minute, up to
// kMaxTexts distinct texts are logged, once each. After that, one line per minute shows the last
// suppressed notice and how many were suppressed. A minute with nothing to suppress resets the
// kind.
class Repetitions {
 public:
  static constexpr Duration kSpan = Duration::Millis(60'000);
  static constexpr size_t kMaxTexts = 10;
  // The most kinds of notice that are tracked separately. Further kinds share one rate limit, so
  // that arbitrary texts cannot grow the log or its memory without bound.
  static constexpr size_t kMaxKinds = 128;

  // Appends `notice` to `logged` unless it is suppressed. Pass `kind` if the notice may repeat with
  // a different text; if `kind` is empty, the text is the kind. `now` must not decrease between
  // calls.
  void Take(Time now, Notice notice, std::string_view kind, std::vector<LoggedNotice>* logged);
  // Call at deadline(). Appends a summary of the suppressed notices for each window that has ended.
  void PassDeadline(Time now, std::vector<LoggedNotice>* logged);
  // Call at shutdown. Appends summaries of the notices that are still suppressed.
  void Finish(Time now, std::vector<LoggedNotice>* logged);

  // Returns when PassDeadline() has something to log, or Never if no notice is suppressed.
  Time deadline() const { return deadline_; }

 private:
  struct Kind {
    Time since;
    std::vector<size_t> texts;  // hashes of the texts that were logged
    bool flooded = false;       // suppress everything for the rest of this window
    uint64_t held_back = 0;
    Notice last;  // the last suppressed notice
  };

  Kind& KindFor(Time now, const Notice& notice, std::string_view kind);
  static void ReportSuppressed(Time now, Kind* kind, std::vector<LoggedNotice>* logged);

  std::map<std::string, Kind, std::less<>> kinds_;
  Time next_end_ = Time::Never();  // the earliest end of any kind's window
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_REPETITION_LIMITER_H_
