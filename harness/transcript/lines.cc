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

std::vector<json::Json> ParseLines(const Lines& lines) {
  std::vector<json::Json> jsons;
  for (const std::string_view line : lines)
    jsons.push_back(json::ParseJson(line, json::kNestedLimits).value_or(json::Json()));
  return jsons;
}

LineWriter::LineWriter(std::string_view old) {
  const std::vector<TextLine> lines = AllTextLines(old);
  if (lines.empty()) return;
  const char* begin = lines[0].text.data();
  out_.assign(old.data(), begin);
  for (size_t i = 1; i <= lines.size(); ++i) {
    const char* const end = i < lines.size() ? lines[i].with_marks.data() : old.data() + old.size();
    old_.emplace_back(std::exchange(begin, end), end);
  }
  if (old_[0].ends_with("\r\n")) end_ = "\r\n";
  if (old_[0].ends_with('\r')) end_ = "\r";
}

void LineWriter::Keep(size_t line) {
  ConcatTo(&out_, old_[line], EndsWithNewline(old_[line]) ? "" : end_);
}

void LineWriter::Add(std::string_view line) { ConcatTo(&out_, line, end_); }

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

Pairs CommonLines(const Lines& before, const Lines& after) {
  constexpr size_t kMaxPairs = 250'000;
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
  const auto same = [&](size_t i, size_t j) { return before[begin + i] == after[begin + j]; };
  const auto equal_texts = [&] {
    Candidates candidates = {news, {}, {}};
    std::map<std::string_view, size_t> lists;
    const auto list_of = [&](std::string_view text) {
      const size_t list = lists.try_emplace(text, lists.size()).first->second;
      candidates.lists.resize(lists.size());
      return list;
    };
    for (size_t i = 0; i < olds; ++i) candidates.list_of.push_back(list_of(before[begin + i]));
    for (size_t j = 0; j < news; ++j) {
      const size_t list = list_of(after[begin + j]);
      candidates.lists[list].push_back(j);
    }
    return candidates;
  };
  for (const auto& [i, j] : olds* news <= kMaxPairs ? LongestCommon(olds, news, same)
                                                    : LongCommon(olds, news, same, equal_texts)) {
    common.emplace_back(begin + i, begin + j);
  }
  for (size_t i = end; i > 0; --i) common.emplace_back(before.size() - i, after.size() - i);
  return common;
}

}  // namespace tidemark::transcript
