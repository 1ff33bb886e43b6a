#ifndef TIDEMARK_NODE_REPLICA_OPTIONS_H_
#define TIDEMARK_NODE_REPLICA_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "protocol/ids.h"

namespace tidemark::replica {

struct Options {
  NodeId name;
  // The upstreams' names as shown in messages, in order of preference. There is at least one.
  std::vector<std::string> upstreams;
  std::string prefix;  // key prefix to copy, as a canonical JSON string; empty for all keys
  // The replica checks its freshness often enough that reads with this staleness bound need not
  // wait.
  Duration max_staleness = Duration::Millis(1'000);
  // The replica assumes an outage after failing to confirm its freshness for this long. It should
  // be two election timeouts of the cluster.
  Duration outage_after = Duration::Millis(1'000);
  // The following settings have the same meaning as in server::Options.
  Duration follower_wait = Duration::Millis(100);
  bool wait_from_reply = true;
  Duration request_timeout = Duration::Millis(10'000);
  size_t max_open_requests = 32'768;
  size_t max_open_bytes = size_t{64} << 20;
  size_t max_waiting_changes = 16'384;
  size_t reply_bytes_per_step = size_t{1} << 20;
  size_t change_history_bytes = size_t{16} << 20;
  std::optional<uint64_t> max_feed_bytes;
  bool is_lazy = false;  // serve the oldest state that a token allows; see lazy_copy.h
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_OPTIONS_H_
