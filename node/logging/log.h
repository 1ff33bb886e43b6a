// The node's log, which is written to stderr.
#ifndef TIDEMARK_NODE_LOGGING_LOG_H_
#define TIDEMARK_NODE_LOGGING_LOG_H_

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "node/logging/line.h"
#include "node/logging/notice.h"
#include "node/logging/repetitions.h"
#include "node/logging/states.h"
#include "node/logging/writer.h"

namespace tidemark::logging {

struct Options {
  Level min_level = Level::kInfo;
  Format format = Format::kText;
  // Take the time from the caller, counted from 1970, instead of the system's clock. Write each
  // line before Emit returns. This makes runs reproducible byte by byte.
  bool virtual_time = false;
};

// There can be only one per process. In real time only Finish waits for the reader of the log.
class Log {
 public:
  // Throws std::system_error if no thread can be created.
  Log(int fd, const Options& options);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  void set_node(std::string node) { node_ = std::move(node); }

  // `now` must not decrease from call to call. A notice with a subject is grouped by States,
  // any other by Repetitions, which explains `kind`.
  void Emit(Time now, Notice notice, std::string_view kind = {});
  // When PassDeadline has something to do. In virtual time it may be called whenever time passes.
  Time deadline() const { return std::min(repetitions_.deadline(), states_.deadline()); }
  void PassDeadline(Time now);
  // To be called at the end. Logs what was held back, and waits up to a second until everything has
  // been written.
  void Finish(Time now);

 private:
  void Write(Time now);

  const int fd_;
  const Options options_;
  std::string node_;  // empty: it has no name yet
  Repetitions repetitions_;
  States states_;
  std::vector<LoggedNotice> told_;  // empty between calls
  std::unique_ptr<Writer> writer_;  // null in virtual time
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_LOG_H_
