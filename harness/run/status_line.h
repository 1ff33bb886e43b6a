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
  // Prints a line that announces the next step.
  void BeginStep(const std::string& step);
  // Prints a line that announces a minor step, except on a terminal, where many such lines would
  // push the results off the screen.
  void LogMinorStep(const std::string& step);
  // Shows progress: by overwriting one line on a terminal, or else with a new line every two
  // seconds.
  void ShowProgress(const std::string& text);
  // Erases the progress line. Call it before printing anything else.
  void EraseProgress() const;

 private:
  const std::string workload_;
  const bool is_terminal_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  Time next_update_at_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_STATUS_LINE_H_
