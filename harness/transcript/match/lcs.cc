#include "harness/transcript/match/lcs.h"

#include <algorithm>

namespace tidemark::transcript {
namespace {

bool IsQuickToCompare(size_t rows, size_t columns) { return rows * columns <= 2500; }

// Returns the longest increasing subsequence of `partners`, as pairs (row, partners[row]).
Pairs LongestAscending(const std::vector<size_t>& partners) {
  // ends[n] is the last row of an increasing subsequence of length n + 1. Among all such rows, it
  // has the smallest value in `partners`.
  std::vector<size_t> ends;
  std::vector<size_t> previous(partners.size(), kNoPartner);
  for (size_t row = 0; row < partners.size(); ++row) {
    if (partners[row] == kNoPartner) continue;
    const auto end = std::ranges::lower_bound(ends, partners[row], {},
                                              [&](size_t other) { return partners[other]; });
    if (end != ends.begin()) previous[row] = *(end - 1);
    (end == ends.end() ? ends.emplace_back() : *end) = row;
  }
  Pairs pairs;
  for (size_t row = ends.empty() ? kNoPartner : ends.back(); row != kNoPartner; row = previous[row])
    pairs.emplace_back(row, partners[row]);
  std::ranges::reverse(pairs);
  return pairs;
}

}  // namespace

Pairs LongestCommon(size_t rows, size_t columns, const MayPair& same_at) {
  if (rows == 0 || columns == 0) return {};
  std::vector<std::vector<bool>> same(rows, std::vector<bool>(columns));
  std::vector<std::vector<int>> longest(rows + 1, std::vector<int>(columns + 1));
  for (size_t i = rows; i-- > 0;) {
    for (size_t j = columns; j-- > 0;) {
      same[i][j] = same_at(i, j);
      longest[i][j] =
          same[i][j] ? 1 + longest[i + 1][j + 1] : std::max(longest[i + 1][j], longest[i][j + 1]);
    }
  }
  Pairs pairs;
  for (size_t i = 0, j = 0; i < rows && j < columns;) {
    if (same[i][j]) {
      pairs.emplace_back(i++, j++);
    } else {
      (longest[i + 1][j] >= longest[i][j + 1] ? i : j)++;
    }
  }
  return pairs;
}

Pairs LongCommon(size_t rows, size_t columns, const MayPair& same_at,
                 const std::function<Candidates()>& find_candidates) {
  if (IsQuickToCompare(rows, columns)) return LongestCommon(rows, columns, same_at);
  std::vector<size_t> partners(rows, kNoPartner);
  AssignRest(find_candidates(), same_at, &partners);
  Pairs anchors = LongestAscending(partners), pairs;
  anchors.emplace_back(rows, columns);
  size_t row = 0, column = 0;
  for (const auto& [next_row, next_column] : anchors) {
    if (IsQuickToCompare(next_row - row, next_column - column)) {
      const auto same = [&](size_t i, size_t j) { return same_at(row + i, column + j); };
      for (const auto& [i, j] : LongestCommon(next_row - row, next_column - column, same))
        pairs.emplace_back(row + i, column + j);
    }
    pairs.emplace_back(next_row, next_column);
    row = next_row + 1;
    column = next_column + 1;
  }
  pairs.pop_back();
  return pairs;
}

}  // namespace tidemark::transcript
