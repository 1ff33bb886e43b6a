#include "node/kv/data/item.h"

#include <cstddef>
#include <cstring>
#include <limits>
#include <new>
#include <type_traits>

#include "common/base/assert.h"
#include "node/kv/data/block_pool.h"
#include "node/kv/hash.h"

namespace tidemark::kv {
namespace {

// With BlockSizing::kWithSpare, even a small item may keep this many unused bytes without being
// reallocated.
constexpr size_t kMaxSpareBytes = 16;

// In blocks up to this size, the padding counts as capacity for the value. Larger blocks have so
// much padding that BlockSizing::kWithSpare would consider them oversized if it counted.
constexpr size_t kMaxFilledBlockBytes = 1024;

// The size limit of an item's key and value. The cluster's own limits are far lower.
constexpr size_t kMaxItemBytes = std::numeric_limits<uint32_t>::max();

// If this bit is set, an item's stored expiry is a ttl_ms. Otherwise it is a deadline_ms.
constexpr uint64_t kIsTtlBit = uint64_t{1} << 63;

size_t RequiredCapacity(size_t value_bytes, bool expires) {
  return value_bytes + (expires || value_bytes >= Item::kLongValueBytes ? sizeof(uint64_t) : 0);
}

}  // namespace

uint64_t HashWithVersion(uint64_t hash, const KeyVersion& version) {
  if (version.mod_index == 0) return hash;
  hash = HashStep(hash, version.mod_index);
  return version.expires() ? HashStep(HashStep(hash, version.ttl_ms), version.deadline_ms) : hash;
}

Item::Item(std::string_view key, size_t capacity, uint32_t epoch)
    : epoch_(epoch),
      capacity_(static_cast<uint32_t>(capacity)),
      key_bytes_(static_cast<uint32_t>(key.size())) {
  static_assert(offsetof(Item, value_bytes_) + sizeof value_bytes_ == kHeaderBytes);
  std::memcpy(payload(), key.data(), key.size());
}

Item* Item::New(BlockPool* pool, std::string_view key, std::string_view value, uint32_t epoch,
                const KeyVersion& version) {
  const KeyPart part{key, value, version};
  return NewAt(Allocate(pool, part), part, HashText(0, key), epoch);
}

void* Item::Allocate(BlockPool* pool, const KeyPart& part) {
  return AllocateBlock(pool, part.key, RequiredCapacity(part.value.size(), part.version.expires()));
}

Item* Item::NewAt(void* block, const KeyPart& part, uint64_t key_hash, uint32_t epoch) {
  Item* item = ConstructAt(block, part.key,
                           RequiredCapacity(part.value.size(), part.version.expires()), epoch);
  item->Assign(key_hash, part.value, part.version);
  return item;
}

Item* Item::NewList(BlockPool* pool, std::string_view key, std::string_view element, uint32_t epoch,
                    BlockSizing sizing) {
  Item* empty_list = New(pool, key, "[]", epoch);
  Item* list = CopyAndAppend(pool, *empty_list, element, epoch, sizing);
  empty_list->Delete(pool);
  return list;
}

Item* Item::CopyAndAppend(BlockPool* pool, const Item& list, std::string_view element,
                          uint32_t epoch, BlockSizing sizing) {
  const size_t value_bytes = list.SizeAfterAppend(element);
  const size_t capacity = sizing == BlockSizing::kExact
                              ? RequiredCapacity(value_bytes, /*expires=*/false)
                              : value_bytes + value_bytes / 2;
  Item* item = ConstructAt(AllocateBlock(pool, list.key(), capacity), list.key(), capacity, epoch);
  std::memcpy(item->value_begin(), list.value().data(), list.value().size());
  item->value_bytes_ = list.value_bytes_;
  item->hash_state_ = list.hash_state_;
  item->Append(element);
  return item;
}

void Item::Delete(BlockPool* pool) {
  const size_t block_bytes = BlockBytesFor(capacity_);
  this->~Item();
  pool->Deallocate(this, block_bytes);
}

Item* Item::MoveTo(BlockPool* to, BlockPool* from) {
  static_assert(std::is_trivially_copyable_v<Item>);
  return static_cast<Item*>(to->MoveBlockFrom(from, this, BlockBytesFor(capacity_)));
}

void* Item::AllocateBlock(BlockPool* pool, std::string_view key, size_t capacity) {
  TM_ASSERT(key.size() + capacity <= kMaxItemBytes);
  return pool->Allocate(BlockPool::RoundUp(kHeaderBytes + key.size() + capacity));
}

Item* Item::ConstructAt(void* block, std::string_view key, size_t capacity, uint32_t epoch) {
  const size_t fixed_bytes = kHeaderBytes + key.size();
  const size_t block_bytes = BlockPool::RoundUp(fixed_bytes + capacity);
  return new (block)
      Item(key, block_bytes <= kMaxFilledBlockBytes ? block_bytes - fixed_bytes : capacity, epoch);
}

KeyVersion Item::version() const {
  if (!expires_) return {mod_index_, 0, 0};
  uint64_t expiry = 0;
  std::memcpy(&expiry, payload() + key_bytes_ + capacity_ - sizeof expiry, sizeof expiry);
  if ((expiry & kIsTtlBit) != 0) return {mod_index_, expiry & ~kIsTtlBit, 0};
  return {mod_index_, 0, expiry};
}

void Item::SetVersion(const KeyVersion& version) {
  mod_index_ = version.mod_index;
  expires_ = version.expires() ? 1 : 0;
  if (!expires_) return;
  Reserve(RequiredCapacity(value_bytes_, /*expires=*/true));
  const uint64_t expiry = version.ttl_ms != 0 ? version.ttl_ms | kIsTtlBit : version.deadline_ms;
  std::memcpy(value_begin() + capacity_ - sizeof expiry, &expiry, sizeof expiry);
}

uint64_t Item::Hash() const {
  return HashWithVersion(IncrementalTextHash(hash_state_, value_bytes_).Finish(value()), version());
}

size_t Item::Footprint() const {
  return BlockPool::Footprint(kHeaderBytes + key_bytes_ + capacity_);
}

size_t Item::BlockBytesFor(size_t capacity) const {
  return BlockPool::RoundUp(kHeaderBytes + key_bytes_ + capacity);
}

void Item::Reserve(size_t capacity) {
  if (capacity <= capacity_) return;
  TM_ASSERT(BlockBytesFor(capacity) == BlockBytesFor(capacity_));
  capacity_ = static_cast<uint32_t>(capacity);
}

bool Item::CanHold(size_t value_bytes, bool expires, BlockSizing sizing) const {
  const size_t required_capacity = RequiredCapacity(value_bytes, expires);
  if (sizing == BlockSizing::kExact) {
    return BlockBytesFor(required_capacity) == BlockBytesFor(capacity_);
  }
  return required_capacity <= capacity_ &&
         capacity_ - required_capacity <= capacity_ / 2 + kMaxSpareBytes;
}

void Item::Assign(uint64_t key_hash, std::string_view value, const KeyVersion& version) {
  Reserve(value.size());
  std::memcpy(value_begin(), value.data(), value.size());
  value_bytes_ = static_cast<uint32_t>(value.size());
  IncrementalTextHash hash(key_hash);
  hash.Extend(value);
  hash_state_ = hash.state();
  SetVersion(version);
}

bool Item::CanAppend(std::string_view element, BlockSizing sizing) const {
  if (sizing == BlockSizing::kExact) {
    return CanHold(SizeAfterAppend(element), /*expires=*/false, sizing);
  }
  return RequiredCapacity(SizeAfterAppend(element), /*expires=*/false) <= capacity_;
}

void Item::Append(std::string_view element) {
  TM_ASSERT(IsList(value()));
  TM_ASSERT(!expires());
  const size_t bytes_after = SizeAfterAppend(element);
  Reserve(bytes_after);
  IncrementalTextHash hash(hash_state_, value_bytes_);
  char* end = value_begin() + value_bytes_ - 1;  // overwrite the closing bracket
  if (value_bytes_ > 2) *end++ = ',';
  std::memcpy(end, element.data(), element.size());
  end[element.size()] = ']';
  value_bytes_ = static_cast<uint32_t>(bytes_after);
  hash.Extend(value());
  hash_state_ = hash.state();
}

size_t Item::SizeAfterAppend(std::string_view element) const {
  const bool is_empty_list = value_bytes_ == 2;
  return value_bytes_ + element.size() + (is_empty_list ? 0 : 1);
}

}  // namespace tidemark::kv
