#include "harness/transcript/update/line_diff.h"

#include <cstddef>
#include <utility>

#include "common/base/concat.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

constexpr size_t kLongestLine = 300;

class Writer {
 public:
  explicit Writer(bool colour) : colour_(colour) {}

  void Write(char sign, size_t number, std::string_view line) {
    const std::string_view colour = !colour_ ? "" : sign == '-' ? "\033[31m" : "\033[32m";
    ConcatTo(&text_, "  ", colour, std::string(1, sign), number, "  ",
             Shortened(line, kLongestLine), colour_ ? "\033[0m\n" : "\n");
  }
  std::string Finish() { return std::move(text_); }

 private:
  const bool colour_;
  std::string text_;
};

}  // namespace

std::string DiffLines(std::string_view before, std::string_view after, bool colour) {
  const Lines old_lines = SplitLines(before), new_lines = SplitLines(after);
  Pairs pairs = CommonLines(old_lines, new_lines);
  pairs.emplace_back(old_lines.size(), new_lines.size());
  Writer writer(colour);
  size_t i = 0, j = 0;
  for (const auto& [same_old, same_new] : pairs) {
    for (; i < same_old; ++i) writer.Write('-', i + 1, old_lines[i]);
    for (; j < same_new; ++j) writer.Write('+', j + 1, new_lines[j]);
    i = same_old + 1;
    j = same_new + 1;
  }
  return writer.Finish();
}

}  // namespace tidemark::transcript
