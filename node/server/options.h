// The settings of a node.
#ifndef TIDEMARK_NODE_SERVER_OPTIONS_H_
#define TIDEMARK_NODE_SERVER_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/raft.h"

namespace tidemark::server {

struct Options {
  raft::Options raft;
  // How long the first request that needs a leader waits before it starts a bootstrap.
  Duration bootstrap_delay = Duration::Millis(50);
  // If set, one node bootstraps the cluster this long after its start without any request, and each
  // node opens its writer as soon as there is a leader. For nodes that are all started at once. Use
  // it together with raft.silent_until_contacted.
  std::optional<Duration> bootstrap_after;
  // For a front end whose requests come one after the other: if this node is alone, a linearizable
  // read is answered after the writes that came before it, and does not see those that came later.
  bool reads_in_order = false;
  // How long a ryw_read waits at a follower that is behind, unless the request says otherwise.
  Duration follower_wait = Duration::Millis(100);
  // After this time a request that could not be served is answered with an error.
  Duration request_timeout = Duration::Millis(10'000);
  // How long the outcome of a write is kept that was answered with an open outcome. Until then
  // clients can ask for the fate of its write_id.
  Duration open_outcome_kept = Duration::Millis(600'000);
  // The highest number of open requests at this node. More are refused.
  size_t max_open_requests = 32'768;
  // The highest number of bytes that they may take. A request that would exceed it is refused,
  // unless it is the only one. With `serve`, requests other than writes may always use an eighth of
  // both limits.
  size_t max_open_bytes = size_t{64} << 20;
  // After this many bytes of answers, further answers wait for a later step (answer_budget.h).
  size_t answer_bytes_per_step = size_t{1} << 20;
  // After this many bytes of applied entries and their outcomes, the next ones wait for a step a
  // microsecond later, so that the node can take what has arrived meanwhile. Zero means no limit.
  uint64_t applied_bytes_per_step = 0;
  // The highest number of waiting ryw_reads, and of the bytes that they may take. More are refused.
  size_t max_waiting_reads = 10'000;
  size_t max_waiting_bytes = size_t{16} << 20;
  // The highest number of requests for changes that wait. Their texts may take max_waiting_bytes
  // too. They count against no other limit.
  size_t max_waiting_changes = 16'384;
  // The memory for the latest changes.
  size_t change_history_bytes = size_t{16} << 20;
  // A snapshot is taken after this many bytes of applied entries. Zero means never, for a node that
  // cannot store snapshots.
  uint64_t snapshot_log_bytes = 0;
  // How often nodes compare their states, if these have changed.
  Duration state_check_interval = Duration::Millis(1'000);
  // Turn these off only to measure their benefit: serving reads whose session proves that an entry
  // is committed, and asking the leader for missing entries.
  bool proved_reads = true;
  bool request_catch_up = true;
  // If set, snapshots follow the size of the state: the log between two may have this percentage of
  // it. snapshot_log_bytes is then the least distance, and what stays in memory.
  std::optional<uint64_t> snapshot_state_percent;
  // If set, the node renews its freshness for this bound even while no reads come. Otherwise a
  // quiet node is hours old when an outage begins.
  std::optional<Duration> keep_fresh;
  // If set, follower_wait counts from the leader's reply to a waiting read's question, and not from
  // the read's arrival (reads/commit_lag.h). It needs request_catch_up.
  bool wait_from_reply = false;
  // If set, lowers the budget for the pages that read replicas have not acknowledged.
  std::optional<uint64_t> max_feed_bytes;
};

struct StartParameters {
  raft::Identity identity;  // with the boot id of this start
  uint64_t seed = 0;        // of the random numbers: timeouts, cluster ids, stamps
  // 64 random bits that are kept secret, like everything from which they could be computed.
  // Together with the boot id they determine the bits of openings (OpeningBits).
  uint64_t secret = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_OPTIONS_H_
