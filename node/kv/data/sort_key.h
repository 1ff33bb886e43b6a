// A SortKey packs a few bytes of a key into integers, which decide most comparisons without reading
// the key.
#ifndef TIDEMARK_NODE_KV_DATA_SORT_KEY_H_
#define TIDEMARK_NODE_KV_DATA_SORT_KEY_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tidemark::kv {

// Compares keys like KeyLess, but breaks ties by raw bytes. Ties occur only for non-canonical JSON
// from a faulty peer.
bool StrictKeyLess(std::string_view a, std::string_view b);

// Returns the common prefix of two JSON string keys, without the quote. Empty unless both keys are
// strings.
std::string_view CommonPrefix(std::string_view a, std::string_view b);

struct SortKey {
  static constexpr size_t kCachedBytes = 12;

  // Builds a SortKey from the bytes of `key` that start at `offset`.
  static SortKey FromKey(std::string_view key, uint32_t handle, size_t offset = 0);
  // Builds a SortKey from the bytes of `key` after `prefix`, a result of CommonPrefix. If `key`
  // lacks that prefix, the result holds no bytes.
  static SortKey FromKeySuffix(std::string_view prefix, std::string_view key, uint32_t handle);

  bool has_cached_bytes() const { return high != 0; }
  bool HasSameBytes(const SortKey& other) const { return high == other.high && low == other.low; }
  bool BytesLess(const SortKey& other) const {
    return high != other.high ? high < other.high : low < other.low;
  }
  // Whether the cached bytes suffice to order the two keys. REQUIRES: the keys are equal before
  // those bytes.
  bool CanOrderAgainst(const SortKey& other) const {
    return has_cached_bytes() && other.has_cached_bytes() && !HasSameBytes(other);
  }

  uint64_t high = 0;
  uint32_t low = 0;
  uint32_t handle = 0;  // the item's handle in OrderedKeys
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_SORT_KEY_H_
