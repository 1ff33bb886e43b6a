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

  // Returns the state after the entry at applied().
  const kv::Keyspace& keyspace() const { return *keyspace_; }
  Index applied() const { return applied_; }
  Time now() const { return now_; }
  // Returns whether keys have versions, which scans, change polls and staleness bounds require.
  bool has_versions() const { return keyspace_->has_versions(); }
  // False while a node has dropped its keys to load a snapshot. The rest of keyspace() stays valid.
  bool has_keys() const { return !least_need_; }
  // No read may be served until this index is applied. The index is normally zero. If the node has
  // dropped its keys to load a snapshot, it is the snapshot's last index.
  Index least_need() const { return least_need_; }

  // The token for a client that has seen everything applied here; nullopt if nothing is applied
  // yet.
  std::optional<protocol::Session> session() const {
    if (keyspace_->history().empty()) return std::nullopt;
    return keyspace_->history().At(applied_.value());
  }

  void set_now(Time now) { now_ = now; }
  void set_applied(Index applied) { applied_ = applied; }
  void set_least_need(Index index) { least_need_ = index; }
  // `keyspace` must stay valid until it is replaced.
  void set_keyspace(const kv::Keyspace* keyspace) { keyspace_ = keyspace; }

 private:
  const kv::Keyspace* keyspace_;
  Index applied_;
  Index least_need_;
  Time now_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_STORE_VIEW_H_
