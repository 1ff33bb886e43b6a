// Preprocesses the values of multi-value options, which CLI11 would otherwise split incorrectly.
#ifndef TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_
#define TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::flags {

// If `text` starts with an IPv6 address in brackets, returns its length with the brackets, else 0.
size_t LengthOfBracketedAddress(std::string_view text);

// CLI11 treats any value in brackets as a list, so it would read [::1] as ::1. Rewrites the
// comma-separated `list` so that IPv6 addresses keep their brackets. [a,b] is still read as a list.
std::string ProtectBrackets(std::string_view list);

// Splits a text into durations. Parts with decreasing units form one duration: "1s 500ms 2 s" gives
// "1s 500ms" and "2 s". As an exception, two parts alone, such as "1s 500ms", give two durations.
std::vector<std::string> SplitDurations(std::string_view text);

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_
