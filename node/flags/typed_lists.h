// Prepares the texts of options that have several values, which CLI11 would split in wrong places.
#ifndef TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_
#define TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::flags {

// Returns the length of the IPv6 address in brackets with which `text` begins, or 0.
size_t LengthOfBracketedAddress(std::string_view text);

// CLI11 takes a text in brackets for a list, so it would read [::1] as ::1. Returns the same
// comma-separated values in a form that CLI11 leaves whole. [a,b] is still a list.
std::string ProtectBrackets(std::string_view list);

// Splits a text such as "1s 500ms 2 s" into its durations, here "1s 500ms" and "2 s". A duration
// goes on as long as its units get smaller, but two words are always two durations.
std::vector<std::string> SplitDurations(std::string_view text);

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_TYPED_LISTS_H_
