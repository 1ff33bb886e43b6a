// A key, its value (a canonical JSON text) and its version in one block of memory. With a
// million keys, items take most of a node's memory.
#ifndef TIDEMARK_NODE_KV_DATA_ITEM_H_
#define TIDEMARK_NODE_KV_DATA_ITEM_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "node/kv/snapshot/state_part.h"

namespace tidemark::kv {

// Whether canonical JSON `value` is a list. The text is already validated, so its first and last
// bytes decide.
inline bool IsList(std::string_view value) {
  return value.size() >= 2 && value.front() == '[' && value.back() == ']';
}

// Mixes `version` into `hash`, the hash of a key and value. Returns `hash` unchanged if the key has
// no version.
uint64_t HashWithVersion(uint64_t hash, const KeyVersion& version);

// The two queues in which items with a TTL wait for a clock tick.
enum class ExpiryQueue {
  kAwaitingDeadline,  // waiting for a deadline; ordered by mod_index
  kHasDeadline,       // waiting to expire; ordered by deadline and key
};

// How an item's memory block is sized when its value changes.
enum class BlockSizing : uint8_t {
  // The block size depends only on the contents, so equal data takes equal memory on all nodes.
  kExact,
  // A list gets 50% spare capacity, and a value keeps its block until it has shrunk by half.
  kWithSpare,
};

class BlockPool;
class Item;

// The result of counting the keys that a scan selects, up to a limit.
struct KeyCount {
  size_t count = 0;
  const Item* last = nullptr;  // the last item counted
  bool has_more = false;
};

class Item {
 public:
  static constexpr uint32_t kMaxHandle = (uint32_t{1} << 31) - 1;
  // A value of at least this size always has space reserved for a TTL, so setting one copies
  // nothing.
  static constexpr size_t kLongValueBytes = 1024;

  // Allocates an item from `pool`. `epoch` is stored for the caller and not interpreted.
  static Item* New(BlockPool* pool, std::string_view key, std::string_view value, uint32_t epoch,
                   const KeyVersion& version = {});
  // Allocate and NewAt split New into two steps, of which only the first uses the pool. `key_hash`
  // is HashText(0, key).
  static void* Allocate(BlockPool* pool, const KeyPart& part);
  static Item* NewAt(void* block, const KeyPart& part, uint64_t key_hash, uint32_t epoch);
  // NewList creates a list with one element; CopyAndAppend creates a copy of `list` with one more.
  static Item* NewList(BlockPool* pool, std::string_view key, std::string_view element,
                       uint32_t epoch, BlockSizing sizing);
  static Item* CopyAndAppend(BlockPool* pool, const Item& list, std::string_view element,
                             uint32_t epoch, BlockSizing sizing);
  void Delete(BlockPool* pool);
  // Moves the item to the pool `to`, and returns its new address.
  Item* MoveTo(BlockPool* to, BlockPool* from);

  std::string_view key() const { return {payload(), key_bytes_}; }
  std::string_view value() const { return {payload() + key_bytes_, value_bytes_}; }
  uint32_t epoch() const { return epoch_; }
  bool expires() const { return expires_; }
  KeyVersion version() const;
  // Sets the version. REQUIRES: the item has space for any TTL or deadline in `version`. That is so
  // if expires() is true, if the value has at least kLongValueBytes bytes, or if CanHold has
  // returned true.
  void SetVersion(const KeyVersion& version);
  // The id of this item in the sorted index, OrderedKeys.
  uint32_t handle() const { return handle_; }
  void set_handle(uint32_t handle) { handle_ = handle & kMaxHandle; }
  uint64_t Hash() const;
  // The bytes of memory that this item uses, including overhead.
  size_t Footprint() const;

  // Whether this item's block has a suitable size for a value of `value_bytes`.
  bool CanHold(size_t value_bytes, bool expires, BlockSizing sizing) const;
  // Overwrites the value in place. `key_hash` is HashText(0, key()). REQUIRES:
  // CanHold(value.size(), version.expires()).
  void Assign(uint64_t key_hash, std::string_view value, const KeyVersion& version = {});

  bool CanAppend(std::string_view element, BlockSizing sizing) const;
  // Appends in place, so building a list of n elements costs O(n). REQUIRES: the value is a list,
  // CanAppend(element), and !expires().
  void Append(std::string_view element);

 private:
  friend class ItemList;

  Item(std::string_view key, size_t capacity, uint32_t epoch);
  static void* AllocateBlock(BlockPool* pool, std::string_view key, size_t capacity);
  static Item* ConstructAt(void* block, std::string_view key, size_t capacity, uint32_t epoch);
  size_t BlockBytesFor(size_t capacity) const;
  // Grows the value's capacity to `capacity` bytes within the current block. REQUIRES: the block is
  // large enough.
  void Reserve(size_t capacity);
  size_t SizeAfterAppend(std::string_view element) const;

  // The size of the fields below, without the padding after them.
  static constexpr size_t kHeaderBytes = 36;

  const char* payload() const { return reinterpret_cast<const char*>(this) + kHeaderBytes; }
  char* payload() { return reinterpret_cast<char*>(this) + kHeaderBytes; }
  char* value_begin() { return payload() + key_bytes_; }

  union {
    uint64_t hash_state_ = 0;  // the IncrementalTextHash state of the key and value
    Item* next_;               // the next item, while this one is in an ItemList
  };
  protocol::LogIndex mod_index_ = 0;
  uint32_t handle_ : 31 = 0;
  uint32_t expires_ : 1 = 0;  // if set, the last 8 bytes of the capacity hold the expiry
  uint32_t epoch_;
  uint32_t capacity_;  // the capacity for the value, in bytes
  uint32_t key_bytes_;
  uint32_t value_bytes_ = 0;
  // The bytes of the key and the value follow in the same block.
};

// An intrusive list of removed items. The link overwrites each item's hash state, so the list needs
// no extra memory.
class ItemList {
 public:
  bool empty() const { return first_ == nullptr; }
  void Push(Item* item) { item->next_ = std::exchange(first_, item); }
  // REQUIRES: !empty().
  Item* Pop() { return std::exchange(first_, first_->next_); }

  template <typename Visit>
  void ForEach(const Visit& visit) const {
    for (const Item* item = first_; item != nullptr; item = item->next_) visit(*item);
  }

 private:
  Item* first_ = nullptr;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_ITEM_H_
