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
std::string RankOf(std::string_view key);

// A range of keys, initially all keys. Each Keep method narrows the range, and takes a key or
// prefix as canonical JSON.
class KeyRange {
 public:
  void KeepPrefix(std::string_view prefix);
  void KeepFrom(std::string_view key);
  void KeepAbove(std::string_view key);
  void KeepUpTo(std::string_view key);
  void KeepBelow(std::string_view key);

  bool HasRank(const std::string& rank) const { return rank >= low_ && (!end_ || rank < *end_); }
  // Returns the range's inclusive lower bound, as a sort key from RankOf.
  const std::string& low() const { return low_; }

 private:
  void RaiseLow(std::string rank);
  void LowerEnd(std::string rank);

  std::string low_;
  std::optional<std::string> end_;  // exclusive upper bound
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_
