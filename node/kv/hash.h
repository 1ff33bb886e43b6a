// Hash functions for strings in the replicated state. They give the same result in every process.
#ifndef TIDEMARK_NODE_KV_HASH_H_
#define TIDEMARK_NODE_KV_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/short_text.h"

namespace tidemark::kv {

// An incremental hash of a text that grows at its end. Only the added bytes are hashed, so n
// appends cost O(n) instead of O(n²).
class IncrementalTextHash {
 public:
  explicit IncrementalTextHash(uint64_t seed) : state_(seed) {}
  // Resumes a hash from its saved `state` and the length of the text hashed so far.
  IncrementalTextHash(uint64_t state, size_t text_bytes)
      : state_(state),
        hashed_bytes_(text_bytes == 0 ? 0 : (text_bytes - 1) / kWordBytes * kWordBytes) {}

  uint64_t state() const { return state_; }

  // Updates the hash after `text` has grown. The earlier text must be unchanged, except for its
  // last byte: an append overwrites a list's closing bracket.
  void Extend(std::string_view text) {
    for (; hashed_bytes_ + kWordBytes < text.size(); hashed_bytes_ += kWordBytes) {
      state_ = HashStep(state_, FewBytesAt(text.data() + hashed_bytes_, kWordBytes));
    }
  }

  // Returns the hash of `text`, which must be the text last passed to Extend.
  uint64_t Finish(std::string_view text) const {
    const uint64_t tail = FewBytesAt(text.data() + hashed_bytes_, text.size() - hashed_bytes_);
    return HashFinish(HashStep(HashStep(state_, tail), text.size()));
  }

 private:
  static constexpr size_t kWordBytes = 8;

  uint64_t state_;
  // The bytes hashed into state_: whole 8-byte words, never the text's last byte.
  size_t hashed_bytes_ = 0;
};

inline uint64_t HashText(uint64_t seed, std::string_view text) {
  IncrementalTextHash hash(seed);
  hash.Extend(text);
  return hash.Finish(text);
}

// Aborts if data in memory is corrupt. This keeps a corrupt snapshot from replacing the log, so a
// restart can still recover the data.
inline void AssertIntact(bool is_intact) {
  TM_ASSERT(is_intact &&
            "data has changed in memory, which may be faulty. The disk has the right data: test "
            "the memory, and start the node again");
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_HASH_H_
