#include "harness/run/status_line.h"

#include <unistd.h>

#include <cstdio>

#include "common/posix/terminal.h"
#include "harness/workload/trial.h"

namespace tidemark::run {
namespace {

constexpr Duration kMaxSilence = Duration::Millis(2000);

}  // namespace

StatusLine::StatusLine(std::string_view workload)
    : workload_(workload), on_terminal_(UnderstandsEscapes(STDERR_FILENO)) {}

Duration StatusLine::Elapsed() const {
  return {std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() -
                                                                began_)
              .count()};
}

void StatusLine::Begin(const std::string& step) {
  Erase();
  std::fprintf(stderr, "%-6s %7s  %s\n", workload_.c_str(), workload::Seconds(Elapsed()).c_str(),
               step.c_str());
  next_update_ = Time() + Elapsed() + (on_terminal_ ? Duration() : kMaxSilence);
}

void StatusLine::Log(const std::string& step) {
  if (!on_terminal_) Begin(step);
}

void StatusLine::Update(const std::string& text) {
  if (Time() + Elapsed() < next_update_) return;
  next_update_ = Time() + Elapsed() + (on_terminal_ ? Duration::Millis(100) : kMaxSilence);
  Erase();
  std::fprintf(stderr, "%14s    %s%s", workload::Seconds(Elapsed()).c_str(), text.c_str(),
               on_terminal_ ? "" : "\n");
}

void StatusLine::Erase() const {
  if (on_terminal_) std::fputs("\r\033[K", stderr);
}

}  // namespace tidemark::run
