#include "node/flags/serve_options.h"

#include <algorithm>
#include <cstdint>

#include "node/flags/node_flags.h"

namespace tidemark::flags {
namespace {

// This takes a few milliseconds, and the shortest election timeout is 150 ms.
constexpr uint64_t kAppliedBytesPerStep = uint64_t{256} << 10;
// Each node confirms its freshness four times within this. Otherwise the quiet node to which a
// client fails over would not know its age, and stale_if_error_ms could not help there.
constexpr Duration kAlwaysKeptFresh = Duration::Millis(4'000);
constexpr Duration kDefaultMaxStaleness = Duration::Millis(1'000);

}  // namespace

// Three heartbeats fit into the shortest election timeout, and at this rate entries can replace
// every second one.
NodeFlags DefaultServeFlags() { return {.heartbeat_ms = 30, .election_timeout_ms = {150, 300}}; }

server::Options ServeOptionsOf(const NodeFlags& flags, Duration max_staleness) {
  server::Options options = ServerOptionsOf(flags);
  options.raft.fast_reads = true;
  options.wait_from_reply = flags.follower_wait == nullptr || flags.follower_wait->count() == 0;
  options.keep_fresh = kAlwaysKeptFresh;
  // Otherwise the first token read after a quiet time would wait for the leader.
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
