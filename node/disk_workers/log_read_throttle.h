// Limits the rate at which old entries are read from disk for a lagging peer, because they can add
// up to the size of a snapshot. The limit is on top of the current write rate, so that the peer can
// catch up.
#ifndef TIDEMARK_NODE_DISK_WORKERS_LOG_READ_THROTTLE_H_
#define TIDEMARK_NODE_DISK_WORKERS_LOG_READ_THROTTLE_H_

#include <cstdint>
#include <map>
#include <vector>

#include "common/base/time.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

class LogReadThrottle {
 public:
  // A `bytes_per_s` of zero means no limit.
  explicit LogReadThrottle(uint64_t bytes_per_s) : bytes_per_s_(bytes_per_s) {}

  void OnEntriesRead(const server::LogEntriesRead& result);
  // Records that entries up to `last_index` were compressed from `uncompressed_bytes` to
  // `compressed_bytes`. The rate limit applies to the compressed size.
  void OnEntriesSent(Index last_index, uint64_t uncompressed_bytes, uint64_t compressed_bytes);
  // Whether any peer is being throttled, so that ThrottleReads must be called.
  bool is_throttling() const { return !debts_by_last_index_.empty(); }
  // Throttles the log reads in `out`: holds back those over the rate limit, and adds back those
  // that have waited long enough. No timer is needed, because a leader produces output at least
  // once per heartbeat.
  void ThrottleReads(Time now, server::Output* out);

 private:
  struct Debt {
    double bytes = 0;
    Time updated_at = Time::Never();
    // The bytes before and after compression, which give the compression ratio so far.
    double uncompressed_bytes = 1;
    double compressed_bytes = 1;
  };

  const uint64_t bytes_per_s_;
  // For each peer, how many bytes were read beyond the rate limit. Its next read waits until that
  // excess has dropped to zero. Peers are identified by the index of the last entry read for them.
  std::map<Index, Debt> debts_by_last_index_;
  std::vector<raft::LogRead> delayed_reads_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_READ_THROTTLE_H_
