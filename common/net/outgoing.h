// The bytes of a connection that have not been sent yet.
#ifndef TIDEMARK_COMMON_NET_OUTGOING_H_
#define TIDEMARK_COMMON_NET_OUTGOING_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/assert.h"

namespace tidemark::net {

class Outgoing {
 public:
  // Returns the output buffer. The caller may only append to it.
  std::string* end() { return &bytes_; }

  std::string_view unsent() const { return std::string_view(bytes_).substr(sent_); }
  size_t size() const { return bytes_.size() - sent_; }
  bool empty() const { return size() == 0; }

  // Frees sent bytes and unused capacity, if they exceed a quarter of the unsent bytes.
  void Shrink() {
    if (empty() || bytes_.capacity() - size() <= size() / 4) return;
    std::string(unsent()).swap(bytes_);
    sent_ = 0;
  }

  // Removes the first `bytes` unsent bytes. Memory is given back: an idle connection uses none, and
  // a connection that always has unsent bytes does not grow.
  void Remove(size_t bytes) {
    TM_ASSERT(bytes <= size());
    sent_ += bytes;
    if (empty()) {
      std::string().swap(bytes_);
      sent_ = 0;
    } else if (sent_ > bytes_.size() / 2) {
      bytes_.erase(0, sent_);
      sent_ = 0;
    }
  }

 private:
  std::string bytes_;
  size_t sent_ = 0;  // the number of bytes at the beginning of `bytes_` that were sent
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_OUTGOING_H_
