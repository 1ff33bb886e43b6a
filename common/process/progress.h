// Shows a command's progress on stderr once it has run for two seconds. On a terminal, one line is
// updated in place. Otherwise a new line is printed every ten seconds.
#ifndef TIDEMARK_COMMON_PROCESS_PROGRESS_H_
#define TIDEMARK_COMMON_PROCESS_PROGRESS_H_

#include <memory>
#include <string>
#include <string_view>

namespace tidemark {

// At most one Progress exists at a time. While there is none, the static functions do nothing.
class Progress {
 public:
  // Each line begins with `name`.
  explicit Progress(std::string name);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // Emit sets the overall progress ("3 of 100 replays"), and ReportPart that of the current item
  // ("line 7 of 20"). Both are cheap, and forked processes may call them.
  static void Emit(std::string_view whole);
  static void ReportPart(std::string_view part);
  // Erases the progress line from the terminal for a moment. Call this before printing anything,
  // but not in a forked process.
  static void Hide();

 private:
  class Ticker;
  static Ticker* current_;
  const std::unique_ptr<Ticker> ticker_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_PROGRESS_H_
