#include "tests/crash/strace_log.h"

#include <map>
#include <sstream>

namespace tidemark::crash {
namespace {

bool Contains(const std::string& line, const char* part) { return line.contains(part); }

}  // namespace

std::string OutputAfterFailedSync(const std::string& log) {
  // Calls that other threads have interrupted.
  std::map<std::string, std::string> unfinished_call_by_thread;
  bool has_sync_failed = false;
  std::istringstream lines(log);
  for (std::string line; std::getline(lines, line);) {
    if (has_sync_failed && Contains(line, "write(1<")) return line;
    const std::string thread = line.substr(0, line.find(' '));
    if (Contains(line, "<unfinished ...>")) unfinished_call_by_thread[thread] = line;
    const std::string call =
        Contains(line, " resumed>") ? unfinished_call_by_thread[thread] + line : line;
    has_sync_failed = has_sync_failed || (Contains(call, "fdatasync(") && Contains(call, "/log-") &&
                                          Contains(call, "INJECTED"));
  }
  return "";
}

}  // namespace tidemark::crash
