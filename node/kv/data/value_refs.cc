#include "node/kv/data/value_refs.h"

#include <algorithm>

namespace tidemark::kv {
namespace {

// The memory of one ValueRef, including its reference count and map node.
constexpr size_t kBytesOfRef = 192;

}  // namespace

std::shared_ptr<const ValueRef> ValueRefs::Take(std::string_view key, protocol::LogIndex index) {
  std::shared_ptr<ValueRef> ref;
  if (const auto known = in_state_.find(key); known != in_state_.end()) {
    ref = known->second.lock();
  } else {
    ref.reset(new ValueRef{std::string(key)},
              [self = shared_from_this()](ValueRef* unused) { self->Release(unused); });
    in_state_.emplace(ref->key, ref);
    bytes_ += kBytesOfRef + key.size();
  }
  ref->index = index;
  return ref;
}

void ValueRefs::Detach(std::string_view key, std::string_view text) {
  const auto found = in_state_.extract(key);
  if (!found) return;
  const std::shared_ptr<ValueRef> ref = found.mapped().lock();
  ref->is_in_state = false;
  if (bytes_ > max_bytes_) {
    lost_ = std::max(lost_, ref->index);
    return;
  }
  ref->text = text;
  bytes_ += text.size();
  copied_ += text.size();
}

void ValueRefs::Release(ValueRef* ref) {
  if (ref->is_in_state) in_state_.erase(ref->key);
  bytes_ -= kBytesOfRef + ref->key.size() + ref->text.size();
  delete ref;
}

}  // namespace tidemark::kv
