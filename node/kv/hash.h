// Hashes of texts in the state. They are the same in every process.
#ifndef TIDEMARK_NODE_KV_HASH_H_
#define TIDEMARK_NODE_KV_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/short_text.h"

namespace tidemark::kv {

// The hash of a text that grows at its end. Growing it costs only the added bytes: n appends to a
// list hash O(n) bytes instead of O(n²).
class GrowingTextHash {
 public:
  explicit GrowingTextHash(uint64_t seed) : state_(seed) {}
  // Continues a hash that had reached `state` after a text of `text_bytes` bytes.
  GrowingTextHash(uint64_t state, size_t text_bytes)
      : state_(state), taken_(text_bytes == 0 ? 0 : (text_bytes - 1) / kWordBytes * kWordBytes) {}

  uint64_t state() const { return state_; }

  // `text` is the whole text. It must begin with the text of the last call, except for that text's
  // last byte: an append replaces the bracket that closes a list.
  void Grow(std::string_view text) {
    for (; taken_ + kWordBytes < text.size(); taken_ += kWordBytes) {
      state_ = HashStep(state_, FewBytesAt(text.data() + taken_, kWordBytes));
    }
  }

  // The hash of `text`, which must be the text of the last Grow.
  uint64_t Finish(std::string_view text) const {
    const uint64_t tail = FewBytesAt(text.data() + taken_, text.size() - taken_);
    return HashFinish(HashStep(HashStep(state_, tail), text.size()));
  }

 private:
  static constexpr size_t kWordBytes = 8;

  uint64_t state_;
  size_t taken_ = 0;  // bytes included in state_: whole words, never the text's last byte
};

inline uint64_t HashText(uint64_t seed, std::string_view text) {
  GrowingTextHash hash(seed);
  hash.Grow(text);
  return hash.Finish(text);
}

// Ends the program if what is stored is not what was written. A snapshot of it would replace the
// log from which the next start can restore it.
inline void AssertIntact(bool is_intact) {
  TM_ASSERT(is_intact &&
            "data has changed in memory, which may be faulty. The disk has the right data: test "
            "the memory, and start the node again");
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_HASH_H_
