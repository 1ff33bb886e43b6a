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
#include "node/logging/async_writer.h"
#include "node/logging/line.h"
#include "node/logging/notice.h"
#include "node/logging/repetition_limiter.h"
#include "node/logging/state_notice_limiter.h"

namespace tidemark::logging {

struct Options {
  Level min_level = Level::kInfo;
  Format format = Format::kText;
  // Use the caller's time, counted from 1970, instead of the system clock, and write each line
  // before Emit() returns. This makes runs reproducible byte for byte.
  bool virtual_time = false;
};

// The process's log; at most one may exist. If the log's reader is slow, only Finish() blocks. With
// Options::virtual_time, every write may block.
class Log {
 public:
  // Throws std::system_error if no thread can be created.
  Log(int fd, const Options& options);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  void set_node(std::string node) { node_name_ = std::move(node); }

  // Logs `notice` if it reaches the minimum level, subject to a rate limit: per subject if it has
  // one (class StateNoticeLimiter), and otherwise per `kind` (class RepetitionLimiter). `now` must
  // not decrease between calls.
  void Emit(Time now, Notice notice, std::string_view kind = {});
  // Returns when ProcessTimeouts() must be called next. With virtual time, calling it whenever time
  // advances is fine too.
  Time deadline() const {
    return std::min(repetition_limiter_.deadline(), state_limiter_.deadline());
  }
  void ProcessTimeouts(Time now);
  // Call at shutdown. Logs the suppressed notices, and waits up to a second for all lines to be
  // written.
  void Finish(Time now);

 private:
  void WritePending(Time now);

  const int fd_;
  const Options options_;
  std::string node_name_;  // empty until the node has a name
  RepetitionLimiter repetition_limiter_;
  StateNoticeLimiter state_limiter_;
  std::vector<LoggedNotice> pending_notices_;  // notices to write; empty between calls
  std::unique_ptr<AsyncWriter> writer_;        // null with Options::virtual_time
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_LOG_H_
