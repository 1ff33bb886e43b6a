// Handles JSON lists as canonical texts, without parsing their elements.
#ifndef TIDEMARK_HARNESS_CHECK_LIST_TEXT_H_
#define TIDEMARK_HARNESS_CHECK_LIST_TEXT_H_

#include <cstddef>
#include <string_view>
#include <vector>

namespace tidemark::check {

// Returns whether a canonical JSON text is a list.
inline bool IsList(std::string_view text) { return !text.empty() && text.front() == '['; }

// Returns the list's text without its closing bracket, e.g. "[3,17". That text is still a prefix of
// the list's text after an append.
inline std::string_view WithoutClosingBracket(std::string_view list) {
  return list.substr(0, list.size() - 1);
}

// Returns whether `list` begins with the elements of `prefix` (or equals it).
bool IsListPrefix(std::string_view prefix, std::string_view list);

struct ListElement {
  std::string_view text;
  size_t end = 0;  // the offset just past the element in the list's text
};
// Returns the elements of a canonical list.
std::vector<ListElement> SplitList(std::string_view list);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_LIST_TEXT_H_
