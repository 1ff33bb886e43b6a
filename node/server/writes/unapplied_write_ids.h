// The ids of the writes that are in this node's log but not applied yet.
#ifndef TIDEMARK_NODE_SERVER_WRITES_UNAPPLIED_WRITE_IDS_H_
#define TIDEMARK_NODE_SERVER_WRITES_UNAPPLIED_WRITE_IDS_H_

#include <deque>
#include <set>
#include <utility>

#include "node/raft/types.h"
#include "node/server/node_view.h"
#include "protocol/command.h"

namespace tidemark::server {

class UnappliedWriteIds {
 public:
  // Returns whether an unapplied entry has this write id. `is_client_id` says whether a client or a
  // node chose the id. Each entry is decoded only once.
  bool Contains(const NodeView& node, const protocol::WriteName& name, bool is_client_id);

 private:
  // Whether a client chose the id, and the id.
  using QualifiedId = std::pair<bool, protocol::WriteName>;

  void Refresh(const NodeView& node);

  raft::LogPosition last_scanned_entry_;
  raft::HistoryHash last_scanned_hash_;
  std::deque<std::pair<Index, QualifiedId>> ids_in_log_order_;
  std::multiset<QualifiedId> id_set_;  // the ids in `ids_in_log_order_`, for lookup
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_UNAPPLIED_WRITE_IDS_H_
