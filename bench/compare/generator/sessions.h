// Keys and values that resemble web sessions.
#ifndef TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_
#define TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::generator {

inline constexpr uint64_t kLeastSessionBytes = 100;

// The key has 40 bytes. The keys of consecutive numbers are far apart.
void SetSessionKey(uint32_t number, std::string& key);

// Makes JSON objects with a random text and a list, which follow from a key's number and a version.
class SessionValues {
 public:
  // REQUIRES: kLeastSessionBytes <= least_bytes <= most_bytes.
  SessionValues(uint64_t least_bytes, uint64_t most_bytes)
      : least_bytes_(least_bytes), most_bytes_(most_bytes) {}

  void Set(uint32_t number, uint32_t version, std::string& value) const;
  // Returns nullopt unless `value`, without its spaces, is a value of that key.
  std::optional<uint32_t> VersionOf(uint32_t number, std::string_view value);

 private:
  uint64_t least_bytes_;
  uint64_t most_bytes_;
  std::string expected_;
};

}  // namespace tidemark::generator

#endif  // TIDEMARK_BENCH_COMPARE_GENERATOR_SESSIONS_H_
