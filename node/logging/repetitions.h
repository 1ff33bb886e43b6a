// Prevents a log from being flooded by repeated events: the first one is logged, and those that
// follow within a minute are counted.
#ifndef TIDEMARK_NODE_LOGGING_REPETITIONS_H_
#define TIDEMARK_NODE_LOGGING_REPETITIONS_H_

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
  // If not 0: this many notices of its kind were held back, including this one.
  uint64_t again = 0;
  Duration within;  // the time within which they came
};

// Notices are of the same kind if the caller says so, or if their texts are equal. The first notice
// of a kind begins a minute, in which each different text is
// logged once, but no more than kMaxTexts texts. When the minute is over, the last notice that was
// held back is logged with the number of those held back, and another minute begins in which
// everything of this kind is held back. This continues until a minute passes without any.
class Repetitions {
 public:
  static constexpr Duration kSpan = Duration::Millis(60'000);
  static constexpr size_t kMaxTexts = 10;
  // Beyond this number, all other notices count as one kind. So nobody can make the log, or its
  // memory, grow without limit by inventing texts.
  static constexpr size_t kMaxKinds = 128;

  // Appends what is to be logged to `logged`. `kind` must be given if the notice may come again
  // with another text; if it is empty, the text is the kind. `now` must not decrease from call to
  // call.
  void Take(Time now, Notice notice, std::string_view kind, std::vector<LoggedNotice>* logged);
  // To be called at deadline(). Appends what was held back in the minutes that are over.
  void PassDeadline(Time now, std::vector<LoggedNotice>* logged);
  // To be called at the end. Appends what is still held back.
  void Finish(Time now, std::vector<LoggedNotice>* logged);

  // When PassDeadline has something to log; Never if nothing is held back.
  Time deadline() const { return deadline_; }

 private:
  struct Kind {
    Time since;
    std::vector<size_t> texts;  // hashes of the texts that were logged
    bool flooded = false;       // nothing more is logged in this minute
    uint64_t held_back = 0;
    Notice last;  // the last one that was held back
  };

  Kind& KindFor(Time now, const Notice& notice, std::string_view kind);
  static void ReportSuppressed(Time now, Kind* kind, std::vector<LoggedNotice>* logged);

  std::map<std::string, Kind, std::less<>> kinds_;
  Time next_end_ = Time::Never();  // when the first minute of any kind ends
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_REPETITIONS_H_
