// An immutable value on the heap. Copies share it.
#ifndef TIDEMARK_COMMON_BASE_SHARED_VALUE_H_
#define TIDEMARK_COMMON_BASE_SHARED_VALUE_H_

#include <memory>
#include <utility>

namespace tidemark {

// Use this for a large alternative of a variant: the variant stays small, and visitors can still
// take the alternative as a `const T&`.
template <typename T>
class SharedValue {
 public:
  SharedValue() : SharedValue(T()) {}
  SharedValue(T value) : value_(std::make_shared<const T>(std::move(value))) {}

  operator const T&() const { return *value_; }
  const T& operator*() const { return *value_; }
  const T* operator->() const { return value_.get(); }

  // Compares the values, unless both objects share one.
  friend bool operator==(const SharedValue& one, const SharedValue& other) {
    return one.value_ == other.value_ || *one == *other;
  }

 private:
  std::shared_ptr<const T> value_;  // never null
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_SHARED_VALUE_H_
