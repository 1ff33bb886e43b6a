// Shows on stderr what a workload is doing.
#ifndef TIDEMARK_HARNESS_RUN_STATUS_LINE_H_
#define TIDEMARK_HARNESS_RUN_STATUS_LINE_H_

#include <chrono>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace tidemark::run {

class StatusLine {
 public:
  explicit StatusLine(std::string_view workload);

  Duration Elapsed() const;
  // Tells the user what comes next.
  void Begin(const std::string& step);
  // The same for one of many small steps. A terminal does not get these, because they would push
  // the results off the screen.
  void Log(const std::string& step);
  // A terminal gets one line that changes, and anything else a new line every two seconds.
  void Update(const std::string& text);
  // To be called before anything else is printed.
  void Erase() const;

 private:
  const std::string workload_;
  const bool on_terminal_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Time next_update_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_STATUS_LINE_H_
