#include "harness/transcript/update/line_diff.h"

#include <cstddef>

#include "common/base/concat.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

constexpr size_t kMaxDiffLine = 300;

}  // namespace

std::string DiffLines(std::string_view before, std::string_view after, bool colour) {
  const Lines old_lines = SplitLines(before), new_lines = SplitLines(after);
  Pairs pairs = CommonLines(old_lines, new_lines);
  pairs.emplace_back(old_lines.size(), new_lines.size());
  std::string text;
  const auto write = [&](std::string_view sign, size_t number, std::string_view line) {
    const std::string_view begin = !colour ? "" : sign == "-" ? "\033[31m" : "\033[32m";
    ConcatTo(&text, "  ", begin, sign, number, "  ", Shortened(line, kMaxDiffLine),
             colour ? "\033[0m\n" : "\n");
  };
  size_t i = 0, j = 0;
  for (const auto& [same_old, same_new] : pairs) {
    for (; i < same_old; ++i) write("-", i + 1, old_lines[i]);
    for (; j < same_new; ++j) write("+", j + 1, new_lines[j]);
    i = same_old + 1;
    j = same_new + 1;
  }
  return text;
}

}  // namespace tidemark::transcript
