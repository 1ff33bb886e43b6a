// Limits the rate at which the log on disk is read for a peer, because it may be as large as a
// snapshot. What is written meanwhile comes on top of the rate, so that the peer always gains.
#ifndef TIDEMARK_NODE_DISK_WORKERS_LOG_READ_PACE_H_
#define TIDEMARK_NODE_DISK_WORKERS_LOG_READ_PACE_H_

#include <cstdint>
#include <map>
#include <vector>

#include "common/base/time.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

class LogReadPace {
 public:
  // Zero means no limit.
  explicit LogReadPace(uint64_t bytes_per_s) : bytes_per_s_(bytes_per_s) {}

  void Answered(const server::LogEntries& found);
  // Entries up to `last` were compressed from `plain` to `sent` bytes. The rate is that on the
  // wire.
  void Sent(Index last, uint64_t plain, uint64_t sent);
  // Whether Apply has anything to do.
  bool active() const { return !debts_.empty(); }
  // Takes the reads that have to wait out of `out`, and adds those that have waited long enough.
  // A leader has an output at least for each heartbeat.
  void Apply(Time now, server::Output* out);

 private:
  struct Debt {
    double bytes = 0;
    Time as_of = Time::Never();
    // Their quotient says how well these entries have compressed so far.
    double plain = 1;
    double sent = 1;
  };

  const uint64_t bytes_per_s_;
  std::map<Index, Debt>
      debts_;  // by the last entry of an answer, where that peer's next read begins
  std::vector<raft::LogRead> waiting_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_READ_PACE_H_
