// Sorts the members of a large object by key. A line of a few MiB may have hundreds of thousands of
// them, and a hostile client can choose keys that are slow to compare.
#ifndef TIDEMARK_COMMON_JSON_MEMBER_SORT_H_
#define TIDEMARK_COMMON_JSON_MEMBER_SORT_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace tidemark::json {

class JsonView;

// Reuse one MemberSort for many sorts, because it keeps its buffers between calls.
class MemberSort {
 public:
  // Returns the members in sorted order. In `members` and in the result, keys and values alternate.
  // The result is valid until the next call.
  const JsonView* Sort(const JsonView* members, size_t count);

 private:
  struct Key {
    uint64_t piece;  // eight bytes of the key as a big-endian integer
    uint32_t index;
  };

  bool Before(const Key& a, const Key& b) const;
  void TakePieces(std::span<Key> keys, size_t offset) const;
  void SortByComparing(std::span<Key> keys);
  void SortRange(std::span<Key> keys, size_t offset);
  void SortAlike(std::span<Key> keys, size_t offset);
  void SortByPiece(std::span<Key> keys);

  const JsonView* members_ = nullptr;
  std::vector<Key> keys_;
  std::vector<Key> half_sorted_;
  std::vector<JsonView> sorted_;
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_MEMBER_SORT_H_
