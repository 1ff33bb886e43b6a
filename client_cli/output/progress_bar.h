// Shows a long command's progress on the last line of stderr.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_

#include <cstdint>
#include <string_view>

#include "common/base/time.h"

namespace tidemark::cli {

class ProgressBar {
 public:
  // Draws nothing unless `is_enabled` is true. `total` is 0 if unknown.
  ProgressBar(bool is_enabled, uint64_t total) : is_enabled_(is_enabled), total_(total) {}
  ~ProgressBar() { Erase(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  // Draws the bar and `label`, at most ten times a second.
  void Show(uint64_t completed_amount, std::string_view label, Time now);
  // To be called before something else is printed.
  void Erase();

 private:
  const bool is_enabled_;
  const uint64_t total_;
  bool is_drawn_ = false;
  Time next_draw_at_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_PROGRESS_BAR_H_
