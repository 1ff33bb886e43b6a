#include "node/flags/serve_options.h"

#include <algorithm>
#include <cstdint>

#include "node/flags/node_flags.h"

namespace tidemark::flags {
namespace {

// Applying this many bytes takes a few milliseconds, far less than the shortest election timeout
// (150 ms).
constexpr uint64_t kAppliedBytesPerStep = uint64_t{256} << 10;
// Even an idle node confirms that its data is up to date, four times per this interval. Otherwise,
// after a client fails over to an idle node, the node could not tell how stale its data is, and so
// could not serve reads under stale_if_error_ms.
constexpr Duration kAlwaysKeptFresh = Duration::Millis(4'000);
constexpr Duration kDefaultMaxStaleness = Duration::Millis(1'000);

}  // namespace

// The shortest election timeout is five heartbeat intervals. That is the ratio from which a leader
// may skip every other heartbeat to a follower that has just acknowledged entries.
NodeFlags DefaultServeFlags() { return {.heartbeat_ms = 30, .election_timeout_ms = {150, 300}}; }

server::Options ServeOptionsOf(const NodeFlags& flags, Duration max_staleness) {
  server::Options options = ServerOptionsOf(flags);
  options.raft.fast_reads = true;
  options.wait_from_reply = flags.follower_wait == nullptr || flags.follower_wait->count() == 0;
  options.keep_fresh = kAlwaysKeptFresh;
  // Stay within the staleness bound too, or the first read with a session token after an idle
  // period would have to wait for the leader.
  if (max_staleness > Duration()) options.keep_fresh = std::min(kAlwaysKeptFresh, max_staleness);
  options.applied_bytes_per_step = kAppliedBytesPerStep;
  return options;
}

server::Options DefaultServeOptions() {
  NodeFlags flags = DefaultServeFlags();
  flags.data_dir = "data";
  return ServeOptionsOf(flags, kDefaultMaxStaleness);
}

}  // namespace tidemark::flags
