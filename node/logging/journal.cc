#include "node/logging/journal.h"

#include <sys/stat.h>

#include <cstdlib>
#include <string_view>

#include "common/base/concat.h"

namespace tidemark::logging {
namespace {

// Returns whether `fd` is the systemd journal. JOURNAL_STREAM being set is not enough: a process
// whose stderr was redirected inherits it too.
bool IsJournal(int fd) {
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat file_stat = {};
  return stream != nullptr && fstat(fd, &file_stat) == 0 &&
         stream == Concat(file_stat.st_dev, ":", file_stat.st_ino);
}

// Returns the syslog(3) priority prefix for `level`.
std::string_view PriorityPrefix(Level level) {
  switch (level) {
    case Level::kDebug:
      return "<7>";
    case Level::kInfo:
      return "<6>";
    case Level::kWarning:
      return "<4>";
    case Level::kError:
      break;
  }
  return "<3>";
}

}  // namespace

std::string WithJournalPriority(int fd, Level level, std::string lines) {
  if (!IsJournal(fd)) return lines;
  std::string prefixed;
  for (const char c : lines) {
    if (prefixed.empty() || prefixed.back() == '\n') prefixed.append(PriorityPrefix(level));
    prefixed.push_back(c);
  }
  return prefixed;
}

}  // namespace tidemark::logging
