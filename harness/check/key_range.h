// The order of keys, and the keys that a scan or a watcher asks for. It shares no code with the
// node, whose answers it judges.
#ifndef TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_
#define TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_

#include <optional>
#include <string>
#include <string_view>

namespace tidemark::check {

// Returns bytes that compare as the keys do: strings first, by their UTF-8, and then all other keys
// by the length and the bytes of `key`, which is canonical JSON.
std::string RankOf(std::string_view key);

// Begins as all keys. Each function leaves some out; their arguments are canonical JSON.
class KeyRange {
 public:
  void KeepPrefix(std::string_view prefix);
  void KeepFrom(std::string_view key);
  void KeepAbove(std::string_view key);
  void KeepUpTo(std::string_view key);
  void KeepBelow(std::string_view key);

  bool HasRank(const std::string& rank) const { return rank >= low_ && (!end_ || rank < *end_); }
  // No rank in the range is lower.
  const std::string& low() const { return low_; }

 private:
  void RaiseLow(std::string rank);
  void LowerEnd(std::string rank);

  std::string low_;
  std::optional<std::string> end_;  // exclusive
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_KEY_RANGE_H_
