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

inline constexpr size_t kShortTextBytes = 2 * sizeof(uint64_t);

// Copies `text` to `dest` and returns the end of the copy. Short texts, the common case, are copied
// inline, which is faster than calling memcpy.
[[gnu::always_inline]] inline char* CopyText(std::string_view text, char* dest) {
  const size_t size = text.size();
  const auto copy_ends = [&](auto word) {
    auto last = word;
    std::memcpy(&word, text.data(), sizeof word);
    std::memcpy(&last, text.data() + size - sizeof last, sizeof last);
    std::memcpy(dest, &word, sizeof word);
    std::memcpy(dest + size - sizeof last, &last, sizeof last);
  };
  if (size > kShortTextBytes) {
    std::memcpy(dest, text.data(), size);
  } else if (size >= sizeof(uint64_t)) {
    copy_ends(uint64_t{});
  } else if (size >= sizeof(uint32_t)) {
    copy_ends(uint32_t{});
  } else if (size >= sizeof(uint16_t)) {
    copy_ends(uint16_t{});
  } else if (size == 1) {
    *dest = text.front();
  }
  return dest + size;
}

// Appends to a string, growing it by enough for many fields at a time. Nothing else may use the
// string while this object exists.
class StringAppender {
 public:
  explicit StringAppender(std::string* bytes)
      : bytes_(bytes), cursor_(bytes->data() + bytes->size()), limit_(cursor_) {}
  StringAppender(const StringAppender&) = delete;
  StringAppender& operator=(const StringAppender&) = delete;
  ~StringAppender() { bytes_->resize(written_bytes()); }

  template <typename Number>
  [[gnu::always_inline]] void Put(Number number) {
    static_assert(std::endian::native == std::endian::little);
    if (free_space() < sizeof number) return GrowAndPut(number);
    std::memcpy(cursor_, &number, sizeof number);
    cursor_ += sizeof number;
  }
  void Append(std::string_view bytes) {
    if (free_space() < bytes.size()) Grow(bytes.size());
    cursor_ = CopyText(bytes, cursor_);
  }
  // Appends the length of `text`, then `text`.
  void PutText(std::string_view text) {
    // Handle the rare cases in a tail call, so that the common case need not save CPU registers.
    if (text.size() > kShortTextBytes || free_space() < sizeof(uint32_t) + kShortTextBytes) {
      return GrowAndPutText(text);
    }
    PutReservedText(text);
  }

 private:
  size_t free_space() const { return static_cast<size_t>(limit_ - cursor_); }
  size_t written_bytes() const { return static_cast<size_t>(cursor_ - bytes_->data()); }
  [[gnu::noinline]] void Grow(size_t needed_bytes) {
    constexpr size_t kGrowthBytes = 512;
    const size_t size = written_bytes();
    bytes_->resize(size + needed_bytes + kGrowthBytes);
    cursor_ = bytes_->data() + size;
    limit_ = bytes_->data() + bytes_->size();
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
    std::memcpy(cursor_, &size, sizeof size);
    cursor_ = CopyText(text, cursor_ + sizeof size);
  }

  std::string* const bytes_;
  char* cursor_;  // the next byte to write
  char* limit_;
};

}  // namespace tidemark::recorder

namespace tidemark {

// A specialization that writes each number with one store and no function call.
template <>
class BasicByteWriter<recorder::StringAppender> {
 public:
  explicit BasicByteWriter(recorder::StringAppender* out) : out_(out) {}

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
  recorder::StringAppender* const out_;
};

}  // namespace tidemark

#endif  // TIDEMARK_NODE_RECORDER_STRING_APPENDER_H_
