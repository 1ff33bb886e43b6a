// Keys and values that resemble web sessions.
#ifndef TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_
#define TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::generator {

inline constexpr uint64_t kLeastSessionBytes = 100;

// Sets `key` to the 40-byte key for `number`. Consecutive numbers are hashed to unrelated keys.
void SetSessionKey(uint32_t number, std::string& key);

// Generates session values: JSON objects with a random-looking string and a list of items. The
// key's number and a version determine the whole value, so a reader can verify it.
class SessionValues {
 public:
  // REQUIRES: kLeastSessionBytes <= least_bytes <= most_bytes.
  SessionValues(uint64_t least_bytes, uint64_t most_bytes)
      : least_bytes_(least_bytes), most_bytes_(most_bytes) {}

  void Set(uint32_t number, uint32_t version, std::string& value) const;
  // Returns the version in `value`, or nullopt if Set cannot have generated `value` for the key
  // `number`. Spaces in `value` are ignored.
  std::optional<uint32_t> VersionOf(uint32_t number, std::string_view value);

 private:
  uint64_t least_bytes_;
  uint64_t most_bytes_;
  std::string expected_;
};

}  // namespace tidemark::generator

#endif  // TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_
