// Suggestions for mistyped words.
#ifndef TIDEMARK_COMMON_TEXT_SPELLING_H_
#define TIDEMARK_COMMON_TEXT_SPELLING_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"

namespace tidemark {

// Returns the edit distance: the number of letters inserted, deleted, replaced, or swapped with a
// neighbour.
inline size_t TypingErrors(std::string_view typed, std::string_view meant) {
  std::vector<std::vector<size_t>> errors(typed.size() + 1, std::vector<size_t>(meant.size() + 1));
  for (size_t i = 0; i <= typed.size(); ++i) {
    for (size_t j = 0; j <= meant.size(); ++j) {
      size_t& min = errors[i][j] = std::max(i, j);
      if (i == 0 || j == 0) continue;
      min = std::min({errors[i - 1][j] + 1, errors[i][j - 1] + 1,
                      errors[i - 1][j - 1] + (typed[i - 1] == meant[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && typed[i - 1] == meant[j - 2] && typed[i - 2] == meant[j - 1]) {
        min = std::min(min, errors[i - 2][j - 2] + 1);
      }
    }
  }
  return errors.back().back();
}

// Returns the known word that was probably meant; empty if `word` is known, or if none is near.
inline std::string Nearest(const std::string& word, const std::vector<std::string>& known) {
  constexpr size_t kMaxName = 32;
  if (word.size() > kMaxName || std::ranges::count(known, word) > 0) return "";
  const std::string typed = absl::AsciiStrToLower(word);
  const size_t letters = typed.size() - (typed.starts_with("--") ? 2 : 0);
  if (letters < 2) return "";
  size_t min = letters > 4 ? 3 : 2;
  std::string nearest;
  for (const std::string& one : known) {
    const size_t errors = letters > 2 && one.starts_with(typed) ? 1 : TypingErrors(typed, one);
    if (errors >= min) continue;
    min = errors;
    nearest = one;
  }
  return nearest;
}

// Returns " (did you mean replay?)", or an empty text if no known word is near.
inline std::string DidYouMean(const std::string& word, const std::vector<std::string>& known) {
  const std::string nearest = Nearest(word, known);
  return nearest.empty() ? "" : " (did you mean " + nearest + "?)";
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_SPELLING_H_
