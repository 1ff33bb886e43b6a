// References to long stored values, used instead of copies. A value is copied only when its key is
// overwritten or deleted, and all references share that copy. An append needs no copy, because the
// old list is a prefix of the new one.
#ifndef TIDEMARK_NODE_KV_DATA_VALUE_REFS_H_
#define TIDEMARK_NODE_KV_DATA_VALUE_REFS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/session.h"

namespace tidemark::kv {

// Only values of at least this size are referenced. A shorter value is cheaper to copy.
inline constexpr size_t kMinValueRefBytes = 256;

struct ValueRef {
  std::string key;
  protocol::LogIndex index = 0;  // the latest log index for which this reference was taken
  bool is_live = true;
  std::string detached_value;  // a copy made on overwrite or deletion; empty if memory was short
};

class ValueRefs : public std::enable_shared_from_this<ValueRefs> {
 public:
  // While bytes() exceeds `max_bytes`, overwritten values are dropped instead of copied; see
  // lost_up_to_index().
  explicit ValueRefs(size_t max_bytes) : max_bytes_(max_bytes) {}
  void set_max_bytes(size_t max_bytes) { max_bytes_ = max_bytes; }

  // Returns a shared reference to the value of `key`, for log entry `index`. REQUIRES: the value
  // has at least kMinValueRefBytes.
  std::shared_ptr<const ValueRef> Acquire(std::string_view key, protocol::LogIndex index);
  // Call this before replacing or deleting the `value` of `key`, so that references can copy it.
  void Detach(std::string_view key, std::string_view value);

  // The memory of all references and their copies.
  size_t bytes() const { return bytes_; }
  // The total bytes copied so far because a referenced value was overwritten or deleted.
  uint64_t copied_bytes() const { return copied_bytes_; }
  // References taken at or before this log index may have lost their values, because the memory
  // limit prevented a copy.
  protocol::LogIndex lost_up_to_index() const { return lost_up_to_index_; }

 private:
  void Release(ValueRef* ref);

  size_t max_bytes_;
  std::map<std::string_view, std::weak_ptr<ValueRef>> live_refs_by_key_;
  size_t bytes_ = 0;
  uint64_t copied_bytes_ = 0;
  protocol::LogIndex lost_up_to_index_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_VALUE_REFS_H_
