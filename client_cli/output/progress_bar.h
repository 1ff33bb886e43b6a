// Shows a long command's progress on the last line of stderr.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_

#include <cstdint>
#include <string_view>

#include "common/base/time.h"

namespace tidemark::cli {

class ProgressBar {
 public:
  // Draws nothing unless `shown` is true. `total` is 0 if unknown.
  ProgressBar(bool shown, uint64_t total) : shown_(shown), total_(total) {}
  ~ProgressBar() { Erase(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  // Draws the bar and `text`, at most ten times a second.
  void Show(uint64_t done, std::string_view text, Time now);
  // To be called before something else is printed.
  void Erase();

 private:
  const bool shown_;
  const uint64_t total_;
  bool drawn_ = false;
  Time next_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_
