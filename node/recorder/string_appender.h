// Fast appending to a string, for the many small fields of a recording.
#ifndef TIDEMARK_NODE_RECORDER_STRING_APPENDER_H_
#define TIDEMARK_NODE_RECORDER_STRING_APPENDER_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/byte_writer.h"

namespace tidemark::recorder {

inline constexpr size_t kShortText = 2 * sizeof(uint64_t);

// Copies `text` to `to` and returns the end of the copy. Short texts, the common case, are copied
// inline, which is faster than calling memcpy.
[[gnu::always_inline]] inline char* CopyText(std::string_view text, char* to) {
  const size_t size = text.size();
  const auto copy_ends = [&](auto word) {
    auto last = word;
    std::memcpy(&word, text.data(), sizeof word);
    std::memcpy(&last, text.data() + size - sizeof last, sizeof last);
    std::memcpy(to, &word, sizeof word);
    std::memcpy(to + size - sizeof last, &last, sizeof last);
  };
  if (size > kShortText) {
    std::memcpy(to, text.data(), size);
  } else if (size >= sizeof(uint64_t)) {
    copy_ends(uint64_t{});
  } else if (size >= sizeof(uint32_t)) {
    copy_ends(uint32_t{});
  } else if (size >= sizeof(uint16_t)) {
    copy_ends(uint16_t{});
  } else if (size == 1) {
    *to = text.front();
  }
  return to + size;
}

// Appends to a string, growing it by enough for many fields at a time. Nothing else may use the
// string while this object exists.
class ByteEnd {
 public:
  explicit ByteEnd(std::string* bytes)
      : bytes_(bytes), at_(bytes->data() + bytes->size()), end_(at_) {}
  ByteEnd(const ByteEnd&) = delete;
  ByteEnd& operator=(const ByteEnd&) = delete;
  ~ByteEnd() { bytes_->resize(written()); }

  template <typename Number>
  [[gnu::always_inline]] void Put(Number number) {
    static_assert(std::endian::native == std::endian::little);
    if (free_space() < sizeof number) return GrowAndPut(number);
    std::memcpy(at_, &number, sizeof number);
    at_ += sizeof number;
  }
  void Append(std::string_view bytes) {
    if (free_space() < bytes.size()) Grow(bytes.size());
    at_ = CopyText(bytes, at_);
  }
  // Appends the length of `text`, then `text`.
  void PutText(std::string_view text) {
    // Handle the rare cases in a tail call, so that the common case need not save CPU registers.
    if (text.size() > kShortText || free_space() < sizeof(uint32_t) + kShortText)
      return GrowAndPutText(text);
    PutReservedText(text);
  }

 private:
  size_t free_space() const { return static_cast<size_t>(end_ - at_); }
  size_t written() const { return static_cast<size_t>(at_ - bytes_->data()); }
  [[gnu::noinline]] void Grow(size_t count) {
    constexpr size_t kSpace = 512;
    const size_t size = written();
    bytes_->resize(size + count + kSpace);
    at_ = bytes_->data() + size;
    end_ = bytes_->data() + bytes_->size();
  }
  template <typename Number>
  [[gnu::noinline]] void GrowAndPut(Number number) {
    Grow(sizeof number);
    Put(number);
  }

  [[gnu::noinline]] void GrowAndPutText(std::string_view text) {
    TM_ASSERT(text.size() <= std::numeric_limits<uint32_t>::max());
    if (free_space() < sizeof(uint32_t) + text.size()) Grow(sizeof(uint32_t) + text.size());
    PutReservedText(text);
  }
  [[gnu::always_inline]] void PutReservedText(std::string_view text) {
    const auto size = static_cast<uint32_t>(text.size());
    std::memcpy(at_, &size, sizeof size);
    at_ = CopyText(text, at_ + sizeof size);
  }

  std::string* const bytes_;
  char* at_;  // the next byte to write
  char* end_;
};

}  // namespace tidemark::recorder

namespace tidemark {

// A specialization that writes each number with one store and no function call.
template <>
class BasicByteWriter<recorder::ByteEnd> {
 public:
  explicit BasicByteWriter(recorder::ByteEnd* out) : out_(out) {}

  template <typename Kind>
  void Tag(Kind kind) {
    out_->Put(static_cast<uint8_t>(kind));
  }
  void Bool(bool value) { out_->Put(static_cast<uint8_t>(value)); }
  void U32(uint32_t value) { out_->Put(value); }
  void U64(uint64_t value) { out_->Put(value); }
  void Size(size_t size) {
    TM_ASSERT(size <= std::numeric_limits<uint32_t>::max());
    U32(static_cast<uint32_t>(size));
  }
  void String(std::string_view text) { out_->PutText(text); }
  void Raw(std::string_view bytes) { out_->Append(bytes); }

 private:
  recorder::ByteEnd* const out_;
};

}  // namespace tidemark

#endif  // TIDEMARK_NODE_RECORDER_STRING_APPENDER_H_
