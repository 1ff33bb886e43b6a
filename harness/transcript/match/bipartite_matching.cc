#include "harness/transcript/match/bipartite_matching.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace tidemark::transcript {
namespace {

// Finds augmenting paths (Kuhn's algorithm).
class BipartiteMatcher {
 public:
  BipartiteMatcher(const MatchCandidates& candidates, const MayPairFn& may_pair,
                   std::vector<size_t> partners)
      : candidates_(candidates),
        may_pair_(may_pair),
        message_by_line_(std::move(partners)),
        line_by_message_(candidates.message_count, kNoPartner),
        last_search_by_message_(candidates.message_count),
        cursor_by_list_(candidates.lists.size()),
        first_unused_by_list_(candidates.lists.size()) {
    message_by_line_.resize(candidates.list_by_line.size(), kNoPartner);
    for (size_t line = 0; line < message_by_line_.size(); ++line) {
      if (message_by_line_[line] != kNoPartner) line_by_message_[message_by_line_[line]] = line;
    }
  }

  // Returns each line's message. If `all_or_none` is true, stops at the first line that cannot be
  // paired.
  std::vector<size_t> FindMatching(bool all_or_none) {
    // With more lines than this, try greedy pairing first, starting with the lines that have the
    // fewest candidates. Shorter inputs skip that, because it would change which values the
    // transcript captures.
    constexpr size_t kMaxLinesWithoutGreedy = 100;
    const bool is_long = message_by_line_.size() > kMaxLinesWithoutGreedy;
    std::vector<size_t> lines(message_by_line_.size());
    std::ranges::iota(lines, 0);
    if (is_long) {
      std::ranges::stable_sort(lines, {},
                               [this](size_t line) { return CandidatesOf(line).size(); });
    }
    for (const size_t line : lines) {
      // Reset the set of tried messages (`++search_number_`) only after a success. A message that
      // did not help a failed search cannot help the next line either.
      if ((is_long && PairWithUnused(line)) || PairByAugmenting(line)) {
        ++search_number_;
      } else if (all_or_none) {
        break;
      }
    }
    return message_by_line_;
  }

  std::vector<size_t> MatchGreedily() {
    for (size_t line = 0; line < message_by_line_.size(); ++line) {
      if (message_by_line_[line] == kNoPartner) PairWithUnused(line);
    }
    return message_by_line_;
  }

 private:
  // One step of an augmenting path: `line` would get the message at index `candidate_index` of its
  // candidate list.
  struct PathStep {
    size_t line = 0;
    size_t candidate_index = 0;
  };
  // A cursor into one candidate list: the search `search_number` has already tried all messages
  // before index `first_untried`.
  struct SearchCursor {
    size_t search_number = 0;
    size_t first_untried = 0;
  };

  const std::vector<size_t>& CandidatesOf(size_t line) const {
    return candidates_.lists[candidates_.list_by_line[line]];
  }

  // Pairs `line` with its first unused matching message. Returns false if there is none.
  bool PairWithUnused(size_t line) {
    const std::vector<size_t>& candidate_list = CandidatesOf(line);
    size_t& first_unused = first_unused_by_list_[candidates_.list_by_line[line]];
    while (first_unused < candidate_list.size() &&
           line_by_message_[candidate_list[first_unused]] != kNoPartner) {
      ++first_unused;
    }
    for (size_t candidate_index = first_unused; candidate_index < candidate_list.size();
         ++candidate_index) {
      if (line_by_message_[candidate_list[candidate_index]] != kNoPartner ||
          !may_pair_(line, candidate_list[candidate_index])) {
        continue;
      }
      line_by_message_[candidate_list[candidate_index]] = line;
      message_by_line_[line] = candidate_list[candidate_index];
      return true;
    }
    return false;
  }

  // Pairs `line` with a message, reassigning other lines if necessary. Returns false if that is
  // impossible.
  bool PairByAugmenting(size_t line) {
    for (std::vector<PathStep> path = {PathStep{line, 0}}; !path.empty();) {
      const size_t message = NextCandidate(&path.back());
      if (message == kNoPartner) {
        path.pop_back();
      } else if (line_by_message_[message] != kNoPartner) {
        path.push_back({line_by_message_[message], 0});
      } else {
        for (const PathStep& step : path) {
          message_by_line_[step.line] = CandidatesOf(step.line)[step.candidate_index];
          line_by_message_[message_by_line_[step.line]] = step.line;
        }
        return true;
      }
    }
    return false;
  }

  // Returns the next untried message that can pair with `step->line`, or kNoPartner.
  size_t NextCandidate(PathStep* step) {
    const std::vector<size_t>& candidate_list = CandidatesOf(step->line);
    SearchCursor& cursor = cursor_by_list_[candidates_.list_by_line[step->line]];
    if (cursor.search_number != search_number_) cursor = {search_number_, 0};
    while (cursor.first_untried < candidate_list.size() &&
           last_search_by_message_[candidate_list[cursor.first_untried]] == search_number_) {
      ++cursor.first_untried;
    }
    for (step->candidate_index = std::max(step->candidate_index, cursor.first_untried);
         step->candidate_index < candidate_list.size(); ++step->candidate_index) {
      const size_t message = candidate_list[step->candidate_index];
      if (last_search_by_message_[message] == search_number_ || !may_pair_(step->line, message)) {
        continue;
      }
      last_search_by_message_[message] = search_number_;
      return message;
    }
    return kNoPartner;
  }

  const MatchCandidates& candidates_;
  const MayPairFn& may_pair_;
  std::vector<size_t> message_by_line_;
  std::vector<size_t> line_by_message_;
  std::vector<size_t> last_search_by_message_;  // the last search that tried it
  std::vector<SearchCursor> cursor_by_list_;    // one per candidate list
  std::vector<size_t> first_unused_by_list_;    // one per candidate list
  size_t search_number_ = 1;
};

}  // namespace

std::vector<size_t> FindMaxMatching(const MatchCandidates& candidates, const MayPairFn& may_pair) {
  return BipartiteMatcher(candidates, may_pair, {}).FindMatching(/*all_or_none=*/false);
}

std::optional<std::vector<size_t>> FindCompleteMatching(const MatchCandidates& candidates,
                                                        const MayPairFn& may_pair) {
  std::vector<size_t> partners =
      BipartiteMatcher(candidates, may_pair, {}).FindMatching(/*all_or_none=*/true);
  if (std::ranges::count(partners, kNoPartner) > 0) return std::nullopt;
  return partners;
}

void MatchRestGreedily(const MatchCandidates& candidates, const MayPairFn& may_pair,
                       std::vector<size_t>* partners) {
  *partners = BipartiteMatcher(candidates, may_pair, *partners).MatchGreedily();
}

}  // namespace tidemark::transcript
