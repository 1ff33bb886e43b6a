// The part of the state that reads use: keys, their versions, and the term history for checking
// session tokens. A StateMachine updates it by applying commands, and a read replica from the
// changes that its upstream sends.
#ifndef TIDEMARK_NODE_KV_KEYSPACE_H_
#define TIDEMARK_NODE_KV_KEYSPACE_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/kv/data/item_store.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/term_history.h"
#include "protocol/limits.h"
#include "protocol/query.h"

namespace tidemark::kv {

class Keyspace {
 public:
  Keyspace() = default;

  const ItemStore& data() const { return data_; }
  const TermHistory& history() const { return history_; }
  // The size limits of the last applied configuration.
  const Limits& limits() const { return limits_; }
  // Whether keys have versions. Returns false before the first term, even if a faulty peer has
  // enabled versions that early.
  bool has_versions() const { return versioning_ && !history_.empty(); }

  // Returns the version of `item`, or nullopt if the cluster's feature level has no versions.
  std::optional<protocol::KeyMeta> MetaOf(const Item& item) const;
  // Returns the first page of `scan`: at most limits().answer_bytes, but at least one key if any
  // matches. Counts are paginated too. REQUIRES: this is not a copy-on-write fork.
  protocol::Page Scan(const protocol::Scan& scan) const;
  protocol::Page ReadBatch(const protocol::BatchRead& batch) const;

  // clock_ms() is the replicated clock, which advances only through tick entries in the log.
  // expiring_count() counts the keys with a TTL.
  uint64_t clock_ms() const { return versioning_ ? versioning_->clock_ms : 0; }
  size_t expiring_count() const { return data_.expiring_count(); }
  // The total size of all keys and values.
  uint64_t bytes() const { return data_.bytes(); }
  // The size that counts towards the data limit, including a fixed overhead per key.
  uint64_t data_bytes() const { return data_.bytes() + data_.size() * kKeyOverheadBytes; }

  // Begin and end a bulk load of keys. Do not scan or defragment in between.
  void BeginLoad() { data_.BeginLoad(); }
  void EndLoad(RunBoth run_both = RunSequentially) { data_.EndLoad(run_both); }

  // Does one step of memory defragmentation. That changes no result and no hash, so each node may
  // call this at any time, and forks stay valid.
  void Defragment() { data_.Defragment(); }
  bool is_fragmented() const { return data_.is_fragmented(); }
  void set_sizing(BlockSizing sizing) { data_.set_sizing(sizing); }

 protected:
  // A copy-on-write fork of `base`.
  explicit Keyspace(const Keyspace* base)
      : data_(&base->data_),
        history_(&base->history_),
        limits_(base->limits_),
        versioning_(base->versioning_) {}

  ItemStore data_;
  TermHistory history_;
  Limits limits_;
  std::optional<VersioningState> versioning_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_KEYSPACE_H_
