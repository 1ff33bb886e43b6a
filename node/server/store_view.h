// The data needed to answer a read, at a node or a read replica: the state, its applied index, and
// the time.
#ifndef TIDEMARK_NODE_SERVER_STORE_VIEW_H_
#define TIDEMARK_NODE_SERVER_STORE_VIEW_H_

#include <optional>

#include "common/base/time.h"
#include "node/kv/keyspace.h"
#include "protocol/requests.h"

namespace tidemark::server {

class StoreView {
 public:
  explicit StoreView(const kv::Keyspace* keyspace) : keyspace_(keyspace) {}

  // Returns the state after the entry at applied_index().
  const kv::Keyspace& keyspace() const { return *keyspace_; }
  Index applied_index() const { return applied_index_; }
  Time now() const { return now_; }
  // Returns whether keys have versions, which scans, change polls and staleness bounds require.
  bool has_versions() const { return keyspace_->has_versions(); }
  // False while a node has dropped its keys to load a snapshot. The rest of keyspace() stays valid.
  bool has_keys() const { return !min_readable_index_; }
  // No read may be served until this index is applied. The index is normally zero. If the node has
  // dropped its keys to load a snapshot, it is the snapshot's last index.
  Index min_readable_index() const { return min_readable_index_; }

  // The token for a client that has seen everything applied here; nullopt if nothing is applied
  // yet.
  std::optional<protocol::Session> session_token() const {
    if (keyspace_->history().empty()) return std::nullopt;
    return keyspace_->history().TokenAt(applied_index_.value());
  }

  void set_now(Time now) { now_ = now; }
  void set_applied_index(Index index) { applied_index_ = index; }
  void set_min_readable_index(Index index) { min_readable_index_ = index; }
  // `keyspace` must stay valid until it is replaced.
  void set_keyspace(const kv::Keyspace* keyspace) { keyspace_ = keyspace; }

 private:
  const kv::Keyspace* keyspace_;
  Index applied_index_;
  Index min_readable_index_;
  Time now_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STORE_VIEW_H_
