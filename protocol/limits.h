// The size limits of a cluster, in bytes. They are part of each configuration entry, so all nodes
// have the same ones: a command that one replica refuses when it applies it, all replicas must
// refuse.
#ifndef TIDEMARK_PROTOCOL_LIMITS_H_
#define TIDEMARK_PROTOCOL_LIMITS_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace tidemark {

enum class Limit { kLine, kKey, kValue, kAnswer };

// The limit's name in flags, messages and errors.
constexpr std::string_view NameOf(Limit limit) {
  switch (limit) {
    case Limit::kLine:
      return "max_line_bytes";
    case Limit::kKey:
      return "max_key_bytes";
    case Limit::kValue:
      return "max_value_bytes";
    case Limit::kAnswer:
      return "max_answer_bytes";
  }
  return "";
}

struct Limits {
  uint64_t line = uint64_t{1} << 20;    // the longest message of a client
  uint64_t key = uint64_t{1} << 20;     // the largest key, as canonical text
  uint64_t value = uint64_t{1} << 20;   // the largest value, which also bounds a list
  uint64_t answer = uint64_t{2} << 20;  // the largest answer of a txn: the sum of AnswerBytesOf
  bool operator==(const Limits&) const = default;

  constexpr uint64_t Of(Limit limit) const {
    switch (limit) {
      case Limit::kLine:
        return line;
      case Limit::kKey:
        return key;
      case Limit::kValue:
        return value;
      case Limit::kAnswer:
        return answer;
    }
    return 0;
  }
};

// The smallest and the largest limits that a cluster may have. A value's length is stored in 32
// bits.
inline constexpr Limits kMinLimits{256, 16, 16, 64};
inline constexpr Limits kMaxLimits{uint64_t{16} << 20, uint64_t{16} << 20, uint64_t{64} << 20,
                                   uint64_t{64} << 20};

// Whether all limits are between those of `min` and of `max`.
constexpr bool Within(const Limits& limits, const Limits& min, const Limits& max) {
  for (const Limit one : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    if (limits.Of(one) < min.Of(one) || limits.Of(one) > max.Of(one)) return false;
  }
  return true;
}
// Whether a cluster may have these limits.
constexpr bool IsPossible(const Limits& limits) { return Within(limits, kMinLimits, kMaxLimits); }

// What one operation of a txn adds to the txn's answer: its key, its value and the JSON around
// them.
constexpr uint64_t AnswerBytesOf(uint64_t key_bytes, uint64_t value_bytes) {
  constexpr uint64_t kAround = 16;
  return key_bytes + value_bytes + kAround;
}

// What a key counts towards the limit for a cluster's data (protocol::SetLimit), beside its text
// and its value: about the memory of its head and of its places in the indexes. This decides which
// writes are executed, so another number needs a new level.
inline constexpr uint64_t kDataBytesPerKey = 100;

// The longest line that a node sends to another node in a cluster with these limits. Values are
// written with spaces there, which makes them at most half as long again. The additional MiB is for
// everything else in a message: the entries of a batch before its last one, a piece of a snapshot,
// names.
constexpr uint64_t MaxPeerLineBytes(const Limits& limits) {
  const uint64_t longest = std::max({limits.line, limits.key, limits.value, limits.answer});
  return longest + longest / 2 + (uint64_t{1} << 20);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_LIMITS_H_
