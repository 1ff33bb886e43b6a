// The ids of the writes that are in this node's log but not applied yet.
#ifndef TIDEMARK_NODE_SERVER_WRITES_TAIL_IDS_H_
#define TIDEMARK_NODE_SERVER_WRITES_TAIL_IDS_H_

#include <deque>
#include <set>
#include <utility>

#include "node/raft/types.h"
#include "node/server/node_view.h"
#include "protocol/command.h"

namespace tidemark::server {

class TailIds {
 public:
  // Returns whether an entry that is not applied yet has this id, which is that of a client or of a
  // node. Looks at each entry only once.
  bool Has(const NodeView& node, const protocol::WriteName& name, bool of_client);

 private:
  using Id = std::pair<bool, protocol::WriteName>;  // whether it is that of a client, and its name

  void Refresh(const NodeView& node);

  raft::LogPosition seen_;
  raft::HistoryHash seen_hash_;
  std::deque<std::pair<Index, Id>> ids_;  // in the order of the log
  std::multiset<Id> sorted_;              // the same ids
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_TAIL_IDS_H_
