#include "harness/run/status_line.h"

#include <unistd.h>

#include <cstdio>

#include "common/posix/terminal.h"
#include "harness/workload/trial.h"

namespace tidemark::run {
namespace {

constexpr Duration kMaxUpdateInterval = Duration::Millis(2000);

}  // namespace

StatusLine::StatusLine(std::string_view workload)
    : workload_(workload), is_terminal_(UnderstandsEscapes(STDERR_FILENO)) {}

Duration StatusLine::Elapsed() const {
  return {std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() -
                                                                started_at_)
              .count()};
}

void StatusLine::BeginStep(const std::string& step) {
  EraseProgress();
  std::fprintf(stderr, "%-6s %7s  %s\n", workload_.c_str(),
               workload::FormatSeconds(Elapsed()).c_str(), step.c_str());
  next_update_at_ = Time() + Elapsed() + (is_terminal_ ? Duration() : kMaxUpdateInterval);
}

void StatusLine::LogMinorStep(const std::string& step) {
  if (!is_terminal_) BeginStep(step);
}

void StatusLine::ShowProgress(const std::string& text) {
  if (Time() + Elapsed() < next_update_at_) return;
  next_update_at_ =
      Time() + Elapsed() + (is_terminal_ ? Duration::Millis(100) : kMaxUpdateInterval);
  EraseProgress();
  std::fprintf(stderr, "%14s    %s%s", workload::FormatSeconds(Elapsed()).c_str(), text.c_str(),
               is_terminal_ ? "" : "\n");
}

void StatusLine::EraseProgress() const {
  if (is_terminal_) std::fputs("\r\033[K", stderr);
}

}  // namespace tidemark::run
