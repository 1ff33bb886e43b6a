#include "harness/check/list_text.h"

#include <algorithm>

#include "common/json/skip.h"

namespace tidemark::check {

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
    const size_t end = std::min(json::SkipValue(list, at), list.size());
    elements.push_back({list.substr(at, end - at), end});
    at = end + 1;
  }
  return elements;
}

}  // namespace tidemark::check
