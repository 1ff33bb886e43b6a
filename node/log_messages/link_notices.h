// Says when a link's backlog begins and ends, and when reads are held back for that link.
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
  // `other_end` is "the leader" or "its upstream".
  explicit LinkNotices(std::string other_end) : other_end_(std::move(other_end)) {}

  // Call this after each step of `node`.
  std::vector<logging::Notice> Update(const std::string& node, Time now,
                                      const server::LinkStatus& status);

 private:
  struct Debounced {
    // Returns whether `value` has changed.
    bool Update(Time now, bool observed);

    bool value = false;
    Time differs_since = Time::Never();
  };

  const std::string other_end_;
  Debounced has_backlog_;
  Debounced holds_reads_;
};

}  // namespace tidemark::log_messages

#endif  // TIDEMARK_NODE_LOG_MESSAGES_LINK_NOTICES_H_
