#include "node/kv/data/value_refs.h"

#include <algorithm>

namespace tidemark::kv {
namespace {

// The memory of one ValueRef, including its reference count and map node.
constexpr size_t kRefOverheadBytes = 192;

}  // namespace

std::shared_ptr<const ValueRef> ValueRefs::Acquire(std::string_view key, protocol::LogIndex index) {
  std::shared_ptr<ValueRef> ref;
  if (const auto it = live_refs_by_key_.find(key); it != live_refs_by_key_.end()) {
    ref = it->second.lock();
  } else {
    ref.reset(new ValueRef{std::string(key)},
              [self = shared_from_this()](ValueRef* released_ref) { self->Release(released_ref); });
    live_refs_by_key_.emplace(ref->key, ref);
    bytes_ += kRefOverheadBytes + key.size();
  }
  ref->index = index;
  return ref;
}

void ValueRefs::Detach(std::string_view key, std::string_view value) {
  const auto map_node = live_refs_by_key_.extract(key);
  if (!map_node) return;
  const std::shared_ptr<ValueRef> ref = map_node.mapped().lock();
  ref->is_live = false;
  if (bytes_ > max_bytes_) {
    lost_up_to_index_ = std::max(lost_up_to_index_, ref->index);
    return;
  }
  ref->detached_value = value;
  bytes_ += value.size();
  copied_bytes_ += value.size();
}

void ValueRefs::Release(ValueRef* ref) {
  if (ref->is_live) live_refs_by_key_.erase(ref->key);
  bytes_ -= kRefOverheadBytes + ref->key.size() + ref->detached_value.size();
  delete ref;
}

}  // namespace tidemark::kv
