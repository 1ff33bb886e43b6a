// A vector that allocates nothing while it has at most `kInline` elements.
#ifndef TIDEMARK_CLIENT_SMALL_VECTOR_H_
#define TIDEMARK_CLIENT_SMALL_VECTOR_H_

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/container/inlined_vector.h"

namespace tidemark::client {

template <typename T, size_t kInline>
struct SmallVector : absl::InlinedVector<T, kInline> {
  using absl::InlinedVector<T, kInline>::InlinedVector;
  SmallVector() = default;
  SmallVector(const std::vector<T>& elements) : SmallVector(elements.begin(), elements.end()) {}

  // Like std::erase.
  void Remove(const T& value) {
    this->erase(std::remove(this->begin(), this->end(), value), this->end());
  }
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_SMALL_VECTOR_H_
