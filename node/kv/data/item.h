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

// Whether a canonical JSON text is a list. The gateway has validated the text, so its first and
// last bytes decide.
inline bool IsList(std::string_view text) {
  return text.size() >= 2 && text.front() == '[' && text.back() == ']';
}

// The hash of an item, given that of its key and text. Below kLevelOfVersions it is the latter.
uint64_t HashWithVersion(uint64_t hash, const KeyVersion& version);

// Where an item that expires waits for a tick.
enum class ExpiryQueue {
  kNew,    // for its deadline to be fixed; by mod_index
  kFixed,  // to be deleted; by deadline and key
};

// How the block of an item is chosen when its value changes.
enum class Sizing : uint8_t {
  // By the item's contents alone, so that equal data takes equal memory at all nodes.
  kExact,
  // A list gets room to grow by half, and a value keeps its block until it has shrunk by half.
  kLoose,
};

class BlockPool;
class Item;

// How many keys a scan selects, up to some limit.
struct KeyCount {
  size_t count = 0;
  const Item* last = nullptr;  // that was counted
  bool more = false;
};

class Item {
 public:
  static constexpr uint32_t kMaxHandle = (uint32_t{1} << 31) - 1;
  // An item with such a text always has room for a lifetime, so that setting one copies nothing.
  static constexpr size_t kLongText = 1024;

  // Allocates an item from `blocks`. The owner chooses `epoch`.
  static Item* New(BlockPool* blocks, std::string_view key, std::string_view text, uint32_t epoch,
                   const KeyVersion& version = {});
  // The same in two steps, of which only the first needs the pool. `key_hash` is HashText(0, key).
  static void* Allocate(BlockPool* blocks, const KeyPart& part);
  static Item* NewAt(void* block, const KeyPart& part, uint64_t key_hash, uint32_t epoch);
  // List creates a list with one element; Longer creates a copy of `list` with one more.
  static Item* List(BlockPool* blocks, std::string_view key, std::string_view element,
                    uint32_t epoch, Sizing sizing);
  static Item* Longer(BlockPool* blocks, const Item& list, std::string_view element, uint32_t epoch,
                      Sizing sizing);
  // Returns the item's memory to `blocks`.
  void Delete(BlockPool* blocks);
  // Moves the item into the memory of another pool, and returns it there.
  Item* MoveTo(BlockPool* to, BlockPool* from);

  std::string_view key() const { return {bytes(), key_bytes_}; }
  std::string_view text() const { return {bytes() + key_bytes_, text_bytes_}; }
  uint32_t epoch() const { return epoch_; }
  bool expires() const { return expires_; }
  KeyVersion version() const;
  // REQUIRES: if `version` expires, the item does already, or is long, or Fits has said that there
  // is room.
  void SetVersion(const KeyVersion& version);
  // Its name in OrderedKeys.
  uint32_t handle() const { return handle_; }
  void set_handle(uint32_t handle) { handle_ = handle & kMaxHandle; }
  // The hash of key, text and version.
  uint64_t Hash() const;
  // The memory that it takes.
  size_t Footprint() const;

  // Whether a text of `text_bytes` bytes belongs into this block.
  bool Fits(size_t text_bytes, bool expires, Sizing sizing) const;
  // `key_hash` is HashText(0, key()). REQUIRES: Fits(text.size(), version.expires()).
  void Assign(uint64_t key_hash, std::string_view text, const KeyVersion& version = {});

  bool FitsWith(std::string_view element, Sizing sizing) const;
  // Appends in place, so building a list of n elements costs O(n). REQUIRES: the text is a list,
  // FitsWith(element), and !expires().
  void Append(std::string_view element);

 private:
  friend class ItemList;

  Item(std::string_view key, size_t room, uint32_t epoch);
  static void* Take(BlockPool* blocks, std::string_view key, size_t room);
  static Item* Place(void* block, std::string_view key, size_t room, uint32_t epoch);
  size_t BlockBytesFor(size_t room) const;
  // Extends the room into the rest of the block, if necessary. REQUIRES: the block is large enough.
  void Reserve(size_t room);
  // The size of the list with `element` appended.
  size_t BytesWith(std::string_view element) const;

  // The size of the fields below, without the padding after them.
  static constexpr size_t kHeadBytes = 36;

  const char* bytes() const { return reinterpret_cast<const char*>(this) + kHeadBytes; }
  char* bytes() { return reinterpret_cast<char*>(this) + kHeadBytes; }
  char* text_begin() { return bytes() + key_bytes_; }

  union {
    uint64_t hash_state_ = 0;  // state of GrowingTextHash
    Item* next_;               // while in an ItemList
  };
  protocol::LogIndex mod_index_ = 0;
  uint32_t handle_ : 31 = 0;
  uint32_t expires_ : 1 = 0;  // then the last 8 bytes of the room say when
  uint32_t epoch_;
  uint32_t arena_;  // for the text
  uint32_t key_bytes_;
  uint32_t text_bytes_ = 0;
  // The key and the text follow.
};

// Items that are no longer part of the state. The link to the next item takes the place of the
// hash, so the list needs no memory of its own.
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
