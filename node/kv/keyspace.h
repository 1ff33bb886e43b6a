// The part of a state that reads look at: keys, their versions, and the history that judges
// sessions. A StateMachine changes it by commands, and the copy of a read replica by a feed of
// changes.
#ifndef TIDEMARK_NODE_KV_KEYSPACE_H_
#define TIDEMARK_NODE_KV_KEYSPACE_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/kv/data/data.h"
#include "node/kv/history.h"
#include "node/kv/snapshot/state_part.h"
#include "protocol/limits.h"
#include "protocol/query.h"

namespace tidemark::kv {

class Keyspace {
 public:
  Keyspace() = default;

  const Data& data() const { return data_; }
  const History& history() const { return history_; }
  // Those of the last configuration.
  const Limits& limits() const { return limits_; }
  // Whether kLevelOfVersions is reached. Only a faulty peer can cause that without a history.
  bool has_versions() const { return versions_ && !history_.empty(); }

  // The version of `item`; nullopt below kLevelOfVersions.
  std::optional<protocol::KeyMeta> MetaOf(const Item& item) const;
  // The first page of what `scan` selects: at least one key if there is any, and otherwise no more
  // than limits().answer bytes. A count is by pages too. REQUIRES: this is not a fork.
  protocol::Page Scan(const protocol::Scan& scan) const;
  protocol::Page ReadBatch(const protocol::BatchRead& batch) const;

  // The time of this state, which only ticks move, and how many keys are to expire.
  uint64_t clock_ms() const { return versions_ ? versions_->clock_ms : 0; }
  size_t expiring() const { return data_.expiring(); }
  // Of all keys and values.
  uint64_t bytes() const { return data_.bytes(); }
  // What they count towards the limit for the data.
  uint64_t data_bytes() const { return data_.bytes() + data_.size() * kDataBytesPerKey; }

  // As in Data. Between these calls nothing may scan or defragment.
  void BeginLoad() { data_.BeginLoad(); }
  void EndLoad(RunBoth run_both = RunInTurn) { data_.EndLoad(run_both); }

  // Does a slice of the work of giving back memory, as Data::Defragment. It changes no result and
  // no hash, so each node does it when it likes, and forks stay valid.
  void Defragment() { data_.Defragment(); }
  bool untidy() const { return data_.untidy(); }
  void set_sizing(Sizing sizing) { data_.set_sizing(sizing); }

 protected:
  // A copy-on-write fork of `base`.
  explicit Keyspace(const Keyspace* base)
      : data_(&base->data_),
        history_(&base->history_),
        limits_(base->limits_),
        versions_(base->versions_) {}

  Data data_;
  History history_;
  Limits limits_;
  std::optional<Versions> versions_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_KEYSPACE_H_
