// References to long values of a state, which stay valid when the key is overwritten or deleted.
// Only then is the value copied, once for all who refer to it. An append needs no copy, because
// each earlier list is a beginning of the present one.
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

// A shorter value is cheaper to copy than to refer to.
inline constexpr size_t kMinReferredBytes = 256;

struct ValueRef {
  std::string key;
  protocol::LogIndex index = 0;  // of the last entry for which it was taken
  bool is_in_state = true;
  std::string text;  // once it has left the state, unless it was lost
};

class ValueRefs : public std::enable_shared_from_this<ValueRefs> {
 public:
  // While the copies take more than `max_bytes`, further values are lost instead.
  explicit ValueRefs(size_t max_bytes) : max_bytes_(max_bytes) {}
  void set_max_bytes(size_t max_bytes) { max_bytes_ = max_bytes; }

  // REQUIRES: the value of `key` has at least kMinReferredBytes.
  std::shared_ptr<const ValueRef> Take(std::string_view key, protocol::LogIndex index);
  // The state is about to replace or delete this value.
  void Detach(std::string_view key, std::string_view text);

  // The memory of all references and their copies.
  size_t bytes() const { return bytes_; }
  // All bytes that were ever copied.
  uint64_t copied() const { return copied_; }
  // References that were taken up to this index may have lost their values.
  protocol::LogIndex lost() const { return lost_; }

 private:
  void Release(ValueRef* ref);

  size_t max_bytes_;
  std::map<std::string_view, std::weak_ptr<ValueRef>> in_state_;
  size_t bytes_ = 0;
  uint64_t copied_ = 0;
  protocol::LogIndex lost_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_VALUE_REFS_H_
