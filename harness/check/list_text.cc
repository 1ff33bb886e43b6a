#include "harness/check/list_text.h"

#include <algorithm>

#include "common/json/skip.h"

namespace tidemark::check {
namespace {

// Returns the offset of the comma or closing bracket after the element at `offset`. An element of
// an EDN history may have text before its string or bracket, as in #{1,2} and #inst "2020".
size_t EndOfElement(std::string_view list, size_t offset) {
  while (offset < list.size() && list[offset] != ',' && list[offset] != ']') {
    const bool starts_nested_value =
        list[offset] == '"' || list[offset] == '[' || list[offset] == '{';
    offset = starts_nested_value ? json::SkipValue(list, offset) : offset + 1;
  }
  return std::min(offset, list.size());
}

}  // namespace

bool IsListPrefix(std::string_view prefix, std::string_view list) {
  const std::string_view unclosed = WithoutClosingBracket(prefix);
  if (list.substr(0, unclosed.size()) != unclosed) return false;
  if (unclosed.size() == 1) return true;
  const char next = list[unclosed.size()];
  return next == ',' || next == ']';
}

std::vector<ListElement> SplitList(std::string_view list) {
  std::vector<ListElement> elements;
  if (!IsList(list) || list == "[]") return elements;
  for (size_t offset = 1; offset < list.size();) {
    const size_t end = EndOfElement(list, offset);
    elements.push_back({list.substr(offset, end - offset), end});
    offset = end + 1;
  }
  return elements;
}

}  // namespace tidemark::check
