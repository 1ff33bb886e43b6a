#include "harness/transcript/lines.h"

#include <algorithm>
#include <cstddef>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::transcript {

Lines SplitLines(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    const size_t end = text.find('\n');
    lines.push_back(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
  return lines;
}

std::string Shortened(std::string_view line, size_t most_bytes) {
  std::string text = OneLine(line, most_bytes);
  if (line.size() > most_bytes) ConcatTo(&text, " (", line.size(), " bytes)");
  return text;
}

Pairs CommonLines(const Lines& before, const Lines& after) {
  constexpr size_t kMostPairs = 4'000'000;
  const size_t shorter = std::min(before.size(), after.size());
  size_t begin = 0, end = 0;
  while (begin < shorter && before[begin] == after[begin]) ++begin;
  while (end < shorter - begin &&
         before[before.size() - end - 1] == after[after.size() - end - 1]) {
    ++end;
  }
  Pairs common;
  for (size_t i = 0; i < begin; ++i) common.emplace_back(i, i);
  const size_t olds = before.size() - begin - end, news = after.size() - begin - end;
  if (news == 0 || olds <= kMostPairs / news) {
    const auto same = [&](size_t i, size_t j) { return before[begin + i] == after[begin + j]; };
    for (const auto& [i, j] : LongestCommon(olds, news, same)) {
      common.emplace_back(begin + i, begin + j);
    }
  }
  for (size_t i = end; i > 0; --i) common.emplace_back(before.size() - i, after.size() - i);
  return common;
}

}  // namespace tidemark::transcript
