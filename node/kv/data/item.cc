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

// With Sizing::kLoose, even a small item may keep this many unused bytes without being reallocated.
constexpr size_t kSpare = 16;

// In blocks up to this size, the padding counts as capacity for the value. Larger blocks have so
// much padding that Sizing::kLoose would consider them oversized if it counted.
constexpr size_t kMaxFilled = 1024;

// The size limit of an item's key and value. The cluster's own limits are far lower.
constexpr size_t kMaxBytes = std::numeric_limits<uint32_t>::max();

// If this bit is set, an item's stored expiry is a ttl_ms. Otherwise it is a deadline_ms.
constexpr uint64_t kNotFixed = uint64_t{1} << 63;

size_t DiskBytes(size_t text_bytes, bool expires) {
  return text_bytes + (expires || text_bytes >= Item::kLongText ? sizeof(uint64_t) : 0);
}

}  // namespace

uint64_t HashWithVersion(uint64_t hash, const KeyVersion& version) {
  if (version.mod_index == 0) return hash;
  hash = HashStep(hash, version.mod_index);
  return version.expires() ? HashStep(HashStep(hash, version.ttl_ms), version.deadline_ms) : hash;
}

Item::Item(std::string_view key, size_t free_space, uint32_t epoch)
    : epoch_(epoch),
      arena_(static_cast<uint32_t>(free_space)),
      key_bytes_(static_cast<uint32_t>(key.size())) {
  static_assert(offsetof(Item, text_bytes_) + sizeof text_bytes_ == kHeadBytes);
  std::memcpy(bytes(), key.data(), key.size());
}

Item* Item::New(BlockPool* blocks, std::string_view key, std::string_view text, uint32_t epoch,
                const KeyVersion& version) {
  const KeyPart part{key, text, version};
  return NewAt(Allocate(blocks, part), part, HashText(0, key), epoch);
}

void* Item::Allocate(BlockPool* blocks, const KeyPart& part) {
  return Take(blocks, part.key, DiskBytes(part.value.size(), part.version.expires()));
}

Item* Item::NewAt(void* block, const KeyPart& part, uint64_t key_hash, uint32_t epoch) {
  Item* item = Place(block, part.key, DiskBytes(part.value.size(), part.version.expires()), epoch);
  item->Assign(key_hash, part.value, part.version);
  return item;
}

Item* Item::List(BlockPool* blocks, std::string_view key, std::string_view element, uint32_t epoch,
                 Sizing sizing) {
  Item* empty = New(blocks, key, "[]", epoch);
  Item* list = Longer(blocks, *empty, element, epoch, sizing);
  empty->Delete(blocks);
  return list;
}

Item* Item::Longer(BlockPool* blocks, const Item& list, std::string_view element, uint32_t epoch,
                   Sizing sizing) {
  const size_t bytes = list.BytesWith(element);
  const size_t free_space =
      sizing == Sizing::kExact ? DiskBytes(bytes, /*expires=*/false) : bytes + bytes / 2;
  Item* item = Place(Take(blocks, list.key(), free_space), list.key(), free_space, epoch);
  std::memcpy(item->text_begin(), list.text().data(), list.text().size());
  item->text_bytes_ = list.text_bytes_;
  item->hash_state_ = list.hash_state_;
  item->Append(element);
  return item;
}

void Item::Delete(BlockPool* blocks) {
  const size_t block = BlockBytesFor(arena_);
  this->~Item();
  blocks->Give(this, block);
}

Item* Item::MoveTo(BlockPool* to, BlockPool* from) {
  static_assert(std::is_trivially_copyable_v<Item>);
  return static_cast<Item*>(to->TakeOver(from, this, BlockBytesFor(arena_)));
}

void* Item::Take(BlockPool* blocks, std::string_view key, size_t free_space) {
  TM_ASSERT(key.size() + free_space <= kMaxBytes);
  return blocks->Take(BlockPool::RoundUp(kHeadBytes + key.size() + free_space));
}

Item* Item::Place(void* block, std::string_view key, size_t free_space, uint32_t epoch) {
  const size_t fixed = kHeadBytes + key.size();
  const size_t bytes = BlockPool::RoundUp(fixed + free_space);
  return new (block) Item(key, bytes <= kMaxFilled ? bytes - fixed : free_space, epoch);
}

KeyVersion Item::version() const {
  if (!expires_) return {mod_index_, 0, 0};
  uint64_t expiry = 0;
  std::memcpy(&expiry, bytes() + key_bytes_ + arena_ - sizeof expiry, sizeof expiry);
  if ((expiry & kNotFixed) != 0) return {mod_index_, expiry & ~kNotFixed, 0};
  return {mod_index_, 0, expiry};
}

void Item::SetVersion(const KeyVersion& version) {
  mod_index_ = version.mod_index;
  expires_ = version.expires() ? 1 : 0;
  if (!expires_) return;
  Reserve(DiskBytes(text_bytes_, /*expires=*/true));
  const uint64_t expiry = version.ttl_ms != 0 ? version.ttl_ms | kNotFixed : version.deadline_ms;
  std::memcpy(text_begin() + arena_ - sizeof expiry, &expiry, sizeof expiry);
}

uint64_t Item::Hash() const {
  return HashWithVersion(GrowingTextHash(hash_state_, text_bytes_).Finish(text()), version());
}

size_t Item::Footprint() const { return BlockPool::Footprint(kHeadBytes + key_bytes_ + arena_); }

size_t Item::BlockBytesFor(size_t free_space) const {
  return BlockPool::RoundUp(kHeadBytes + key_bytes_ + free_space);
}

void Item::Reserve(size_t free_space) {
  if (free_space <= arena_) return;
  TM_ASSERT(BlockBytesFor(free_space) == BlockBytesFor(arena_));
  arena_ = static_cast<uint32_t>(free_space);
}

bool Item::Fits(size_t text_bytes, bool expires, Sizing sizing) const {
  const size_t needed = DiskBytes(text_bytes, expires);
  if (sizing == Sizing::kExact) return BlockBytesFor(needed) == BlockBytesFor(arena_);
  return needed <= arena_ && arena_ - needed <= arena_ / 2 + kSpare;
}

void Item::Assign(uint64_t key_hash, std::string_view text, const KeyVersion& version) {
  Reserve(text.size());
  std::memcpy(text_begin(), text.data(), text.size());
  text_bytes_ = static_cast<uint32_t>(text.size());
  GrowingTextHash hash(key_hash);
  hash.Grow(text);
  hash_state_ = hash.state();
  SetVersion(version);
}

bool Item::FitsWith(std::string_view element, Sizing sizing) const {
  if (sizing == Sizing::kExact) return Fits(BytesWith(element), /*expires=*/false, sizing);
  return DiskBytes(BytesWith(element), /*expires=*/false) <= arena_;
}

void Item::Append(std::string_view element) {
  TM_ASSERT(IsList(text()));
  TM_ASSERT(!expires());
  const size_t bytes_after = BytesWith(element);
  Reserve(bytes_after);
  GrowingTextHash hash(hash_state_, text_bytes_);
  char* end = text_begin() + text_bytes_ - 1;  // overwrite the closing bracket
  if (text_bytes_ > 2) *end++ = ',';
  std::memcpy(end, element.data(), element.size());
  end[element.size()] = ']';
  text_bytes_ = static_cast<uint32_t>(bytes_after);
  hash.Grow(text());
  hash_state_ = hash.state();
}

size_t Item::BytesWith(std::string_view element) const {
  const bool first = text_bytes_ == 2;
  return text_bytes_ + element.size() + (first ? 0 : 1);
}

}  // namespace tidemark::kv
