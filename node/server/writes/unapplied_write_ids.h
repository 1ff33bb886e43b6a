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

class TailIds {
 public:
  // Returns whether an unapplied entry has this write id. `of_client` says whether a client or a
  // node chose the id. Each entry is decoded only once.
  bool Has(const NodeView& node, const protocol::WriteName& name, bool of_client);

 private:
  using Id = std::pair<bool, protocol::WriteName>;  // whether a client chose the id, and the id

  void Refresh(const NodeView& node);

  raft::LogPosition seen_;
  raft::HistoryHash seen_hash_;
  std::deque<std::pair<Index, Id>> ids_;  // in the order of the log
  std::multiset<Id> sorted_;              // the ids in `ids_`, for lookup
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_UNAPPLIED_WRITE_IDS_H_
