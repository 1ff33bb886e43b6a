// The size limits of a cluster, in bytes. They are stored in each configuration entry, because all
// nodes must refuse the same commands when applying the log.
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
  uint64_t line_bytes = uint64_t{1} << 20;  // the longest message of a client
  uint64_t key_bytes = uint64_t{1} << 20;   // the largest key, as canonical text
  uint64_t value_bytes = uint64_t{1}
                         << 20;  // the largest value, including a list that grows by appends
  // The largest reply to a transaction, measured as the sum of TxnOpAnswerBytes over its
  // operations.
  uint64_t answer_bytes = uint64_t{2} << 20;
  bool operator==(const Limits&) const = default;

  constexpr uint64_t BytesFor(Limit limit) const {
    switch (limit) {
      case Limit::kLine:
        return line_bytes;
      case Limit::kKey:
        return key_bytes;
      case Limit::kValue:
        return value_bytes;
      case Limit::kAnswer:
        return answer_bytes;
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
constexpr bool AreLimitsWithin(const Limits& limits, const Limits& min, const Limits& max) {
  for (const Limit limit : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    if (limits.BytesFor(limit) < min.BytesFor(limit) ||
        limits.BytesFor(limit) > max.BytesFor(limit)) {
      return false;
    }
  }
  return true;
}
// Whether a cluster may have these limits.
constexpr bool AreValidLimits(const Limits& limits) {
  return AreLimitsWithin(limits, kMinLimits, kMaxLimits);
}

// Returns how many bytes one operation adds to a txn's reply: its key, its value and the JSON
// around them.
constexpr uint64_t TxnOpAnswerBytes(uint64_t key_bytes, uint64_t value_bytes) {
  constexpr uint64_t kJsonOverheadBytes = 16;
  return key_bytes + value_bytes + kJsonOverheadBytes;
}

// The per-key overhead that counts towards the cluster's data limit (protocol::SetLimit), in
// addition to the key and value. It approximates the memory of the key's header and index entries.
// It affects which writes are executed, so changing it needs a new feature level.
inline constexpr uint64_t kKeyOverheadBytes = 100;

// Returns the longest line that one node may send to another in a cluster with these limits. Values
// are written with spaces, which adds at most 50 %. The extra MiB covers the rest of a message: a
// batch's earlier entries, a snapshot chunk, names.
constexpr uint64_t MaxPeerLineBytes(const Limits& limits) {
  const uint64_t largest_limit_bytes =
      std::max({limits.line_bytes, limits.key_bytes, limits.value_bytes, limits.answer_bytes});
  return largest_limit_bytes + largest_limit_bytes / 2 + (uint64_t{1} << 20);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_LIMITS_H_
