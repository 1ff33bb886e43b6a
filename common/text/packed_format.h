// Recognizes compressed files, so that a reader can name the cause instead of calling them
// malformed.
#ifndef TIDEMARK_COMMON_TEXT_PACKED_FORMAT_H_
#define TIDEMARK_COMMON_TEXT_PACKED_FORMAT_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark {

// This many bytes are enough to recognize a format.
inline constexpr size_t kFormatBytes = 512;

// Returns a message such as "compressed with gzip: unpack it first, …", or an empty string if no
// format is recognized.
std::string DescribePackedFormat(std::string_view beginning);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_PACKED_FORMAT_H_
