// Keeps the log's last line about each subject true, without letting a state that changes all the
// time flood the log.
#ifndef TIDEMARK_NODE_LOGGING_STATES_H_
#define TIDEMARK_NODE_LOGGING_STATES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/logging/notice.h"
#include "node/logging/repetitions.h"

namespace tidemark::logging {

// Takes the notices that have a subject. Each subject may have kBurst lines at once, and earns
// another one with each kPause. A change for which no line is left is held back until there is one,
// and a later notice takes its place. So the log is at most kPause behind, and never goes back to
// an earlier state. A notice that recurs is no change: it is counted, and logged once a minute.
class States {
 public:
  static constexpr int64_t kBurst = 30;
  static constexpr Duration kPause = Duration::Millis(5'000);
  static constexpr size_t kMaxSubjects = 128;

  // False if there are too many other subjects.
  bool HasRoomFor(Time now, const std::string& subject);
  // Appends what is to be logged to `logged`. `now` must not decrease from call to call.
  // REQUIRES: HasRoomFor(now, notice.subject)
  void Take(Time now, Notice notice, std::vector<LoggedNotice>* logged);
  // Drops what is held back about `subject`, whose state has become one that is not logged.
  void Outdate(const std::string& subject);
  // To be called at deadline(). Appends what is due.
  void PassDeadline(Time now, std::vector<LoggedNotice>* logged);
  // To be called at the end. Appends what is still held back.
  void Finish(Time now, std::vector<LoggedNotice>* logged);

  // When PassDeadline has something to log; Never if nothing is held back.
  Time deadline() const { return deadline_; }

 private:
  struct Subject {
    Time reported_at;
    Time earned_at;             // when it has all of its kBurst lines again
    std::vector<size_t> texts;  // hashes of the recurring texts that the present state has logged
    bool changed = false;       // among those held back is a change
    uint64_t held_back = 0;
    Notice last;  // the last one that was held back

    Time Due() const;
    void Emit(Time now, uint64_t again, std::vector<LoggedNotice>* logged);
  };

  void UpdateDeadline();

  std::map<std::string, Subject> subjects_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_STATES_H_
