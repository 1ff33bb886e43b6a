// Work that must continue while the client waits for a key, a line or a reply.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_BACKGROUND_WORK_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_BACKGROUND_WORK_H_

#include <poll.h>

#include <vector>

#include "common/base/time.h"

namespace tidemark::cli {

class BackgroundWork {
 public:
  virtual ~BackgroundWork() = default;

  virtual Time Now() const = 0;
  // The caller polls these descriptors until one is ready or NextDeadline() is reached, and then
  // calls DoPendingWork.
  virtual void AppendPollFds(std::vector<pollfd>* fds) const = 0;
  virtual Time NextDeadline() const = 0;
  // Does what is due or ready, without waiting. Returns true if something has happened that a user
  // or a caller may be waiting for.
  virtual bool DoPendingWork() = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_BACKGROUND_WORK_H_
