#include "common/base/short_text.h"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "gtest/gtest.h"

namespace tidemark {
namespace {

TEST(ShortText, IsReadAsByMemcpy) {
  const char bytes[] = "\x81\x02\xF3\x04\x05\xE6\x07\x98\x09";
  for (size_t size = 0; size <= 8; ++size) {
    uint64_t expected = 0;
    std::memcpy(&expected, bytes, size);
    EXPECT_EQ(FewBytesAt(bytes, size), expected) << size;
  }
}

TEST(ShortText, DiffersByAnyByteAndByItsSize) {
  for (size_t size = 0; size < 12; ++size) {
    const std::string text(size, 'x');
    EXPECT_TRUE(SameText(text, std::string(size, 'x')));
    EXPECT_FALSE(SameText(text, text + "x"));
    for (size_t at = 0; at < size; ++at) {
      std::string other = text;
      other[at] = 'y';
      EXPECT_FALSE(SameText(text, other)) << size << " " << at;
    }
  }
}

}  // namespace
}  // namespace tidemark
