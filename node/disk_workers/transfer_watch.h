// Detects that the leader has silently abandoned a snapshot transfer, so that its memory and disk
// space can be freed. A wrong guess only restarts the transfer.
#ifndef TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_
#define TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_

#include "common/base/time.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

class TransferWatch {
 public:
  // How long to keep a partly received snapshot after an election. The new leader may have the same
  // snapshot file, and resume the transfer.
  static constexpr Duration kWaitForNewLeader = Duration::Millis(10'000);

  // Whether `out` may affect a snapshot transfer, and so must be passed to DetectAbandonment.
  bool IsAffectedBy(const server::Output& out) const {
    return incoming_last_index_ || !out.snapshot_chunks.empty();
  }
  // Returns true once for each snapshot transfer that the leader seems to have abandoned.
  bool DetectAbandonment(Time now, const server::Output& out);

 private:
  Index incoming_last_index_;  // the last index of the partly received snapshot, or zero
  Time give_up_at_ = Time::Never();
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_TRANSFER_WATCH_H_
