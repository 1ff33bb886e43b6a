// Produces log messages when data starts or stops queuing up on the link from the leader or
// upstream, and when reads are throttled because of that link.
#ifndef TIDEMARK_NODE_LOG_MESSAGES_LINK_NOTICES_H_
#define TIDEMARK_NODE_LOG_MESSAGES_LINK_NOTICES_H_

#include <string>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "node/logging/notice.h"
#include "node/server/link/link_status.h"

namespace tidemark::log_messages {

class LinkNotices {
 public:
  // `remote_name` names the link's other end in log messages: "the leader" or "its upstream".
  explicit LinkNotices(std::string remote_name) : remote_name_(std::move(remote_name)) {}

  // Returns the messages to log for changes in `status`. Call it after each step of `node`.
  std::vector<logging::Notice> Update(const std::string& node, Time now,
                                      const server::LinkStatus& status);

 private:
  struct DebouncedFlag {
    // Sets `value` to `observed` once they have differed for long enough. Returns whether `value`
    // changed.
    bool Update(Time now, bool observed);

    bool value = false;
    Time differs_since = Time::Never();
  };

  const std::string remote_name_;
  DebouncedFlag has_backlog_;
  DebouncedFlag is_throttling_reads_;
};

}  // namespace tidemark::log_messages

#endif  // TIDEMARK_NODE_LOG_MESSAGES_LINK_NOTICES_H_
