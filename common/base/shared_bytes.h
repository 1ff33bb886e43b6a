// An immutable string of bytes. Copies share the bytes, so copying costs the same for any length.
#ifndef TIDEMARK_COMMON_BASE_SHARED_BYTES_H_
#define TIDEMARK_COMMON_BASE_SHARED_BYTES_H_

#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace tidemark {

class SharedBytes {
 public:
  SharedBytes() = default;
  explicit SharedBytes(std::string_view bytes)
      : SharedBytes(bytes.size(), [bytes](char* to) { bytes.copy(to, bytes.size()); }) {}
  // Allocates `size` bytes and calls fill(char* to), which must write all of them.
  template <typename Fill>
  SharedBytes(size_t size, const Fill& fill) : size_(size) {
    auto bytes = std::make_shared_for_overwrite<char[]>(size);
    fill(bytes.get());
    bytes_ = std::move(bytes);
  }

  std::string_view view() const { return {bytes_.get(), size_}; }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Returns how many objects share these bytes, this one included; 0 if default-constructed.
  size_t holders() const { return static_cast<size_t>(bytes_.use_count()); }

  // Compares the bytes, unless both objects share them.
  friend bool operator==(const SharedBytes& one, const SharedBytes& other) {
    return one.bytes_ == other.bytes_ || one.view() == other.view();
  }

 private:
  std::shared_ptr<const char[]> bytes_;
  size_t size_ = 0;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_SHARED_BYTES_H_
