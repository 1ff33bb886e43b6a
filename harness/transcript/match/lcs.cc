#include "harness/transcript/match/lcs.h"

#include <algorithm>

namespace tidemark::transcript {
namespace {

bool IsSmallEnoughForExact(size_t rows, size_t columns) { return rows * columns <= 2500; }

// Returns the longest increasing subsequence of `partners`, as pairs (row, partners[row]).
IndexPairs LongestIncreasingSubsequence(const std::vector<size_t>& partners) {
  // ends[n] is the last row of an increasing subsequence of length n + 1. Among all such rows, it
  // has the smallest value in `partners`.
  std::vector<size_t> last_row_by_length;
  std::vector<size_t> previous_row(partners.size(), kNoPartner);
  for (size_t row = 0; row < partners.size(); ++row) {
    if (partners[row] == kNoPartner) continue;
    const auto end =
        std::ranges::lower_bound(last_row_by_length, partners[row], {},
                                 [&](size_t other_row) { return partners[other_row]; });
    if (end != last_row_by_length.begin()) previous_row[row] = *(end - 1);
    (end == last_row_by_length.end() ? last_row_by_length.emplace_back() : *end) = row;
  }
  IndexPairs pairs;
  for (size_t row = last_row_by_length.empty() ? kNoPartner : last_row_by_length.back();
       row != kNoPartner; row = previous_row[row]) {
    pairs.emplace_back(row, partners[row]);
  }
  std::ranges::reverse(pairs);
  return pairs;
}

}  // namespace

IndexPairs ExactLcs(size_t rows, size_t columns, const MayPairFn& is_equal) {
  if (rows == 0 || columns == 0) return {};
  std::vector<std::vector<bool>> equality_table(rows, std::vector<bool>(columns));
  std::vector<std::vector<int>> lcs_length(rows + 1, std::vector<int>(columns + 1));
  for (size_t i = rows; i-- > 0;) {
    for (size_t j = columns; j-- > 0;) {
      equality_table[i][j] = is_equal(i, j);
      lcs_length[i][j] = equality_table[i][j]
                             ? 1 + lcs_length[i + 1][j + 1]
                             : std::max(lcs_length[i + 1][j], lcs_length[i][j + 1]);
    }
  }
  IndexPairs pairs;
  for (size_t i = 0, j = 0; i < rows && j < columns;) {
    if (equality_table[i][j]) {
      pairs.emplace_back(i++, j++);
    } else {
      (lcs_length[i + 1][j] >= lcs_length[i][j + 1] ? i : j)++;
    }
  }
  return pairs;
}

IndexPairs ApproximateLcs(size_t rows, size_t columns, const MayPairFn& is_equal,
                          const std::function<MatchCandidates()>& find_candidates) {
  if (IsSmallEnoughForExact(rows, columns)) return ExactLcs(rows, columns, is_equal);
  std::vector<size_t> partners(rows, kNoPartner);
  MatchRestGreedily(find_candidates(), is_equal, &partners);
  IndexPairs anchors = LongestIncreasingSubsequence(partners), pairs;
  anchors.emplace_back(rows, columns);
  size_t row = 0, column = 0;
  for (const auto& [next_row, next_column] : anchors) {
    if (IsSmallEnoughForExact(next_row - row, next_column - column)) {
      const auto is_equal_in_gap = [&](size_t i, size_t j) {
        return is_equal(row + i, column + j);
      };
      for (const auto& [i, j] : ExactLcs(next_row - row, next_column - column, is_equal_in_gap)) {
        pairs.emplace_back(row + i, column + j);
      }
    }
    pairs.emplace_back(next_row, next_column);
    row = next_row + 1;
    column = next_column + 1;
  }
  pairs.pop_back();
  return pairs;
}

}  // namespace tidemark::transcript
