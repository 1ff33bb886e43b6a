// Shows on stderr that a command is at work, once it has taken two seconds. A terminal gets one
// line that changes, and anything else a new line every ten seconds.
#ifndef TIDEMARK_COMMON_PROCESS_PROGRESS_H_
#define TIDEMARK_COMMON_PROCESS_PROGRESS_H_

#include <memory>
#include <string>
#include <string_view>

namespace tidemark {

// At most one exists at a time. While there is none, the static functions do nothing.
class Progress {
 public:
  // Each line begins with `name`.
  explicit Progress(std::string name);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // Say how far the whole is ("3 of 100 replays"), and the part that is at work ("line 7 of 20").
  // They are cheap, and forked processes may call them too.
  static void Emit(std::string_view whole);
  static void ReportPart(std::string_view part);
  // To be called before anything is printed: takes the line off the terminal for a moment. Not for
  // forked processes.
  static void Hide();

 private:
  class Ticker;
  static Ticker* current_;
  const std::unique_ptr<Ticker> ticker_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_PROGRESS_H_
