// A few bytes of a key as a number. They decide most comparisons without the key itself.
#ifndef TIDEMARK_NODE_KV_DATA_SORT_KEY_H_
#define TIDEMARK_NODE_KV_DATA_SORT_KEY_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tidemark::kv {

// KeyLess, made strict for texts that are not canonical, which only a faulty peer sends.
bool KeyBefore(std::string_view a, std::string_view b);

// The bytes with which the insides of two strings begin; empty unless both keys are strings.
std::string_view CommonPrefix(std::string_view a, std::string_view b);

struct SortKey {
  static constexpr size_t kBytes = 12;

  // Has the bytes by which `key` is sorted, from byte `from` on.
  static SortKey Of(std::string_view key, uint32_t handle, size_t from = 0);
  // Has those after `prefix`, a result of CommonPrefix, or none if `key` does not begin with it.
  static SortKey After(std::string_view prefix, std::string_view key, uint32_t handle);

  bool has_bytes() const { return high != 0; }
  bool SameBytes(const SortKey& other) const { return high == other.high && low == other.low; }
  bool BytesBefore(const SortKey& other) const {
    return high != other.high ? high < other.high : low < other.low;
  }
  // Whether BytesBefore gives the order of the two keys. They must agree in the bytes left out.
  bool Decides(const SortKey& other) const {
    return has_bytes() && other.has_bytes() && !SameBytes(other);
  }

  uint64_t high = 0;
  uint32_t low = 0;
  uint32_t handle = 0;  // of the key's item
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_DATA_SORT_KEY_H_
