#include "harness/transcript/wrap.h"

#include <algorithm>

#include "common/base/utf8.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

// Returns the byte length of the UTF-8 character or colour escape sequence that starts `text`.
size_t FirstCharOrEscapeBytes(std::string_view text) {
  if (text.substr(0, 2) == "\033[") return std::min(text.find('m'), text.size() - 1) + 1;
  return BoundaryAtOrAfter(text, 1);
}

void AppendWrapped(std::string_view line, size_t columns, size_t indent, std::string* out) {
  size_t column = 0;
  while (!line.empty()) {
    const size_t length = FirstCharOrEscapeBytes(line);
    const bool is_visible = line.front() != '\033';
    if (is_visible && column == columns) {
      out->append("\n").append(indent, ' ');
      column = indent;
    }
    out->append(line.substr(0, length));
    column += is_visible ? 1 : 0;
    line.remove_prefix(length);
  }
  *out += '\n';
}

}  // namespace

std::string WrapLines(std::string_view text, size_t columns, size_t indent) {
  columns = std::max(columns, indent + 10);
  std::string wrapped;
  for (const std::string_view line : SplitLines(text)) {
    const bool is_marker_line = line.find_first_not_of(" ^") == std::string_view::npos;
    if (is_marker_line && line.size() > columns) continue;
    AppendWrapped(line, columns, indent, &wrapped);
  }
  return wrapped;
}

}  // namespace tidemark::transcript
