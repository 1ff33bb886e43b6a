#include "harness/report/text_table.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"

namespace tidemark::report {
namespace {

// Words of at least this length are stored once and referred to, because they are often repeated.
constexpr size_t kLongWord = 8;

bool IsInWord(char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-'; }

}  // namespace

size_t Texts::Number(std::string_view text) {
  const auto [place, is_new] = numbers_.try_emplace(std::string(text), all_.size());
  if (is_new) all_.emplace_back(text);
  return place->second;
}

Texts::Parts Texts::Split(std::string_view text) {
  std::string shape;
  Parts parts;
  while (!text.empty()) {
    const auto end = std::find_if_not(text.begin(), text.end(), IsInWord);
    const std::string_view word = text.substr(0, static_cast<size_t>(end - text.begin()));
    if (word.empty()) {
      shape.push_back(text.front() == kGap ? ' ' : text.front());
      text.remove_prefix(1);
      continue;
    }
    text.remove_prefix(word.size());
    if (std::none_of(word.begin(), word.end(), absl::ascii_isdigit)) {
      shape.append(word);
      continue;
    }
    shape.push_back(kGap);
    if (!parts.words.empty()) parts.words.push_back(' ');
    if (word.size() < kLongWord) {
      parts.words.append(word);
    } else {
      ConcatTo(&parts.words, "~", Number(word));
    }
  }
  parts.shape = Number(shape);
  return parts;
}

}  // namespace tidemark::report
