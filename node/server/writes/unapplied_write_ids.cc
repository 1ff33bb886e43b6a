#include "node/server/writes/unapplied_write_ids.h"

#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::server {

bool UnappliedWriteIds::Contains(const NodeView& node, const protocol::WriteName& name,
                                 bool is_client_id) {
  Refresh(node);
  return id_set_.contains({is_client_id, name});
}

void UnappliedWriteIds::Refresh(const NodeView& node) {
  const raft::Log& log = node.log();
  // If log entries were replaced, rebuild the set.
  if (!log.MatchesWithHash(last_scanned_entry_, last_scanned_hash_)) {
    ids_in_log_order_.clear();
    id_set_.clear();
    last_scanned_entry_ = {};
  }
  while (!ids_in_log_order_.empty() && ids_in_log_order_.front().first <= node.applied_index()) {
    id_set_.erase(id_set_.find(ids_in_log_order_.front().second));
    ids_in_log_order_.pop_front();
  }
  Index index = std::max(last_scanned_entry_.index, node.applied_index()).Next();
  for (; index <= log.last_index(); index = index.Next()) {
    const auto* command = std::get_if<raft::Payload>(&log.At(index)->body);
    if (command == nullptr || kv::WriteIdOf(*command).writer == 0) continue;
    ids_in_log_order_.emplace_back(
        index, QualifiedId(kv::HasClientWriteId(*command), kv::WriteIdOf(*command).name()));
    id_set_.insert(ids_in_log_order_.back().second);
  }
  last_scanned_entry_ = log.last_position();
  last_scanned_hash_ = log.HashAt(last_scanned_entry_.index);
  TM_ASSERT(ids_in_log_order_.size() == id_set_.size());
}

}  // namespace tidemark::server
