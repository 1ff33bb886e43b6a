#include "node/disk_workers/transfer_watch.h"

#include <algorithm>
#include <variant>

namespace tidemark::disk_workers {

bool TransferWatch::DetectAbandonment(Time now, const server::Output& out) {
  if (!out.snapshot_chunks.empty()) {
    const raft::SnapshotChunk& chunk = out.snapshot_chunks.back();
    incoming_last_index_ = chunk.end_offset() < chunk.snapshot.file_bytes
                               ? chunk.snapshot.last_included.index
                               : Index();
    give_up_at_ = Time::Never();
    return false;
  }
  if (!incoming_last_index_) return false;
  bool has_log_entries = false;
  for (const server::Record& record : out.records) {
    has_log_entries |= std::holds_alternative<raft::EntryRef>(record);
    if (std::holds_alternative<raft::HardState>(record)) {
      give_up_at_ = std::min(give_up_at_, now + kWaitForNewLeader);
    }
  }
  if (!has_log_entries && out.durable_commit_index < incoming_last_index_ && now < give_up_at_) {
    return false;
  }
  incoming_last_index_ = Index();
  return true;
}

}  // namespace tidemark::disk_workers
