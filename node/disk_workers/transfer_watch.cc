#include "node/disk_workers/transfer_watch.h"

#include <algorithm>
#include <variant>

namespace tidemark::disk_workers {

bool TransferWatch::IsAbandoned(Time now, const server::Output& out) {
  if (!out.snapshot_chunks.empty()) {
    const raft::SnapshotChunk& chunk = out.snapshot_chunks.back();
    last_ = chunk.end() < chunk.snapshot.bytes ? chunk.snapshot.last_included.index : Index();
    give_up_at_ = Time::Never();
    return false;
  }
  if (!last_) return false;
  bool gets_entries = false;
  for (const server::Record& record : out.records) {
    gets_entries |= std::holds_alternative<raft::EntryRef>(record);
    if (std::holds_alternative<raft::HardState>(record)) {
      give_up_at_ = std::min(give_up_at_, now + kWaitForNewLeader);
    }
  }
  if (!gets_entries && out.committed < last_ && now < give_up_at_) return false;
  last_ = Index();
  return true;
}

}  // namespace tidemark::disk_workers
