// Key ordering, and the key ranges of scans and watches. Shares no code with the node, because it
// is used to check the node's replies.
#ifndef TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_
#define TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_

#include <optional>
#include <string>
#include <string_view>

namespace tidemark::check {

// Returns a sort key for `key`, which is canonical JSON. Strings sort first, by their UTF-8; all
// other keys follow, by length and then by bytes.
std::string SortKeyOf(std::string_view key);

// A range of keys, initially all keys. Each RestrictTo method narrows the range, and takes a key or
// prefix as canonical JSON.
class KeyRange {
 public:
  void RestrictToPrefix(std::string_view prefix);
  void RestrictToAtLeast(std::string_view key);
  void RestrictToAbove(std::string_view key);
  void RestrictToAtMost(std::string_view key);
  void RestrictToBelow(std::string_view key);

  bool ContainsSortKey(const std::string& sort_key) const {
    return sort_key >= begin_ && (!end_ || sort_key < *end_);
  }
  // Returns the range's inclusive lower bound, as a sort key from SortKeyOf.
  const std::string& begin_sort_key() const { return begin_; }

 private:
  void RaiseBegin(std::string sort_key);
  void LowerEnd(std::string sort_key);

  std::string begin_;
  std::optional<std::string> end_;  // exclusive upper bound
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_
