// Finds out that the rest of a snapshot will not arrive, which no leader announces. The part that
// has arrived takes memory and disk space. A wrong guess only makes the transfer start again.
#ifndef TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_
#define TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_

#include "common/base/time.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

class TransferWatch {
 public:
  // How long a new leader, which may have the same file, has to continue the transfer.
  static constexpr Duration kWaitForNewLeader = Duration::Millis(10'000);

  // Whether IsAbandoned has to see this output.
  bool Concerns(const server::Output& out) const { return last_ || !out.snapshot_pieces.empty(); }
  // Returns true once for each abandoned transfer.
  bool IsAbandoned(Time now, const server::Output& out);

 private:
  Index last_;  // of the incomplete snapshot; zero if there is none
  Time give_up_at_ = Time::Never();
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_
