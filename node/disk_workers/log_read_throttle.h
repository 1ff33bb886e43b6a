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

class LogReadPace {
 public:
  // A `bytes_per_s` of zero means no limit.
  explicit LogReadPace(uint64_t bytes_per_s) : bytes_per_s_(bytes_per_s) {}

  void Answered(const server::LogEntries& found);
  // Records that entries up to `last` were compressed from `plain` to `sent` bytes. The rate limit
  // applies to the compressed size.
  void Sent(Index last, uint64_t plain, uint64_t sent);
  // Whether any peer is being throttled, so that Apply must be called.
  bool active() const { return !debts_.empty(); }
  // Throttles the log reads in `out`: holds back those over the rate limit, and adds back those
  // that have waited long enough. No timer is needed, because a leader produces output at least
  // once per heartbeat.
  void Apply(Time now, server::Output* out);

 private:
  struct Debt {
    double bytes = 0;
    Time as_of = Time::Never();
    // The bytes before and after compression, which give the compression ratio so far.
    double plain = 1;
    double sent = 1;
  };

  const uint64_t bytes_per_s_;
  // For each peer, how many bytes were read beyond the rate limit. Its next read waits until that
  // excess has dropped to zero. Peers are identified by the index of the last entry read for them.
  std::map<Index, Debt> debts_;
  std::vector<raft::LogRead> waiting_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_READ_THROTTLE_H_
