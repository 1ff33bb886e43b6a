#include "harness/transcript/lines.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"

namespace tidemark::transcript {

Lines SplitLines(std::string_view text) {
  Lines lines;
  for (const TextLine& line : AllTextLines(text)) lines.push_back(line.text);
  return lines;
}

std::vector<json::Json> ParseLinesAsJson(const Lines& lines) {
  std::vector<json::Json> jsons;
  for (const std::string_view line : lines) {
    jsons.push_back(json::ParseJson(line, json::kNestedLimits).value_or(json::Json()));
  }
  return jsons;
}

LineWriter::LineWriter(std::string_view old_text) {
  const std::vector<TextLine> lines = AllTextLines(old_text);
  if (lines.empty()) return;
  const char* begin = lines[0].text.data();
  out_.assign(old_text.data(), begin);
  for (size_t i = 1; i <= lines.size(); ++i) {
    const char* const end =
        i < lines.size() ? lines[i].with_marks.data() : old_text.data() + old_text.size();
    old_lines_.emplace_back(std::exchange(begin, end), end);
  }
  if (old_lines_[0].ends_with("\r\n")) line_ending_ = "\r\n";
  if (old_lines_[0].ends_with('\r')) line_ending_ = "\r";
}

void LineWriter::CopyOldLine(size_t line) {
  ConcatTo(&out_, old_lines_[line], EndsWithNewline(old_lines_[line]) ? "" : line_ending_);
}

void LineWriter::AddLine(std::string_view line) { ConcatTo(&out_, line, line_ending_); }

std::string LineWriter::Finish(bool ends_with_newline) {
  for (const char c : {'\n', '\r'}) {
    if (!ends_with_newline && out_.ends_with(c)) out_.pop_back();
  }
  return std::move(out_);
}

bool EndsWithNewline(std::string_view text) {
  return text.empty() || text.back() == '\n' || text.back() == '\r';
}

std::string Shortened(std::string_view line, size_t max_bytes) {
  std::string text = OneLine(line, max_bytes);
  if (line.size() > max_bytes) ConcatTo(&text, " (", line.size(), " bytes)");
  return text;
}

IndexPairs CommonLines(const Lines& before, const Lines& after) {
  constexpr size_t kMaxPairs = 250'000;
  const size_t min_line_count = std::min(before.size(), after.size());
  size_t prefix_length = 0, suffix_length = 0;
  while (prefix_length < min_line_count && before[prefix_length] == after[prefix_length]) {
    ++prefix_length;
  }
  while (suffix_length < min_line_count - prefix_length &&
         before[before.size() - suffix_length - 1] == after[after.size() - suffix_length - 1]) {
    ++suffix_length;
  }
  IndexPairs common_pairs;
  for (size_t i = 0; i < prefix_length; ++i) common_pairs.emplace_back(i, i);
  const size_t old_count = before.size() - prefix_length - suffix_length,
               new_count = after.size() - prefix_length - suffix_length;
  const auto is_equal = [&](size_t i, size_t j) {
    return before[prefix_length + i] == after[prefix_length + j];
  };
  const auto find_candidates = [&] {
    MatchCandidates candidates = {new_count, {}, {}};
    std::map<std::string_view, size_t> list_by_text;
    const auto list_of = [&](std::string_view text) {
      const size_t list = list_by_text.try_emplace(text, list_by_text.size()).first->second;
      candidates.lists.resize(list_by_text.size());
      return list;
    };
    for (size_t i = 0; i < old_count; ++i) {
      candidates.list_by_line.push_back(list_of(before[prefix_length + i]));
    }
    for (size_t j = 0; j < new_count; ++j) {
      const size_t list = list_of(after[prefix_length + j]);
      candidates.lists[list].push_back(j);
    }
    return candidates;
  };
  for (const auto& [i, j] : old_count* new_count <= kMaxPairs
                                ? ExactLcs(old_count, new_count, is_equal)
                                : ApproximateLcs(old_count, new_count, is_equal, find_candidates)) {
    common_pairs.emplace_back(prefix_length + i, prefix_length + j);
  }
  for (size_t i = suffix_length; i > 0; --i) {
    common_pairs.emplace_back(before.size() - i, after.size() - i);
  }
  return common_pairs;
}

}  // namespace tidemark::transcript
