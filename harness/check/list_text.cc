#include "harness/check/list_text.h"

#include <algorithm>

#include "common/json/skip.h"

namespace tidemark::check {
namespace {

// Returns the offset of the comma or closing bracket after the element at `at`. An element of an
// EDN history may have text before its string or bracket, as in #{1,2} and #inst "2020".
size_t EndOfElement(std::string_view list, size_t at) {
  while (at < list.size() && list[at] != ',' && list[at] != ']') {
    const bool opens = list[at] == '"' || list[at] == '[' || list[at] == '{';
    at = opens ? json::SkipValue(list, at) : at + 1;
  }
  return std::min(at, list.size());
}

}  // namespace

bool IsStartOf(std::string_view start, std::string_view list) {
  const std::string_view open = OpenList(start);
  if (list.substr(0, open.size()) != open) return false;
  if (open.size() == 1) return true;
  const char next = list[open.size()];
  return next == ',' || next == ']';
}

std::vector<ListElement> Elements(std::string_view list) {
  std::vector<ListElement> elements;
  if (!IsList(list) || list == "[]") return elements;
  for (size_t at = 1; at < list.size();) {
    const size_t end = EndOfElement(list, at);
    elements.push_back({list.substr(at, end - at), end});
    at = end + 1;
  }
  return elements;
}

}  // namespace tidemark::check
