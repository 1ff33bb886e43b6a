#include "node/server/writes/unapplied_write_ids.h"

#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::server {

bool TailIds::Has(const NodeView& node, const protocol::WriteName& name, bool of_client) {
  Refresh(node);
  return sorted_.contains({of_client, name});
}

void TailIds::Refresh(const NodeView& node) {
  const raft::Log& log = node.log();
  // If log entries were replaced, rebuild the set.
  if (!log.Holds(seen_, seen_hash_)) {
    ids_.clear();
    sorted_.clear();
    seen_ = {};
  }
  while (!ids_.empty() && ids_.front().first <= node.applied()) {
    sorted_.erase(sorted_.find(ids_.front().second));
    ids_.pop_front();
  }
  Index at = std::max(seen_.index, node.applied()).Next();
  for (; at <= log.last_index(); at = at.Next()) {
    const auto* command = std::get_if<raft::Payload>(&log.At(at)->body);
    if (command == nullptr || kv::IdOf(*command).writer == 0) continue;
    ids_.emplace_back(at, Id(kv::HasClientsId(*command), kv::IdOf(*command).name()));
    sorted_.insert(ids_.back().second);
  }
  seen_ = log.last();
  seen_hash_ = log.HashAt(seen_.index);
  TM_ASSERT(ids_.size() == sorted_.size());
}

}  // namespace tidemark::server
