#include "harness/transcript/match/bipartite_matching.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace tidemark::transcript {
namespace {

// Finds augmenting paths (Kuhn's algorithm).
class Assignment {
 public:
  Assignment(const Candidates& candidates, const MayPair& may_pair, std::vector<size_t> partners)
      : candidates_(candidates),
        may_pair_(may_pair),
        partners_(std::move(partners)),
        line_of_(candidates.messages, kNoPartner),
        tried_in_(candidates.messages),
        untried_(candidates.lists.size()),
        first_unused_(candidates.lists.size()) {
    partners_.resize(candidates.list_of.size(), kNoPartner);
    for (size_t line = 0; line < partners_.size(); ++line) {
      if (partners_[line] != kNoPartner) line_of_[partners_[line]] = line;
    }
  }

  // Returns each line's message. If `all_or_none` is true, stops at the first line that cannot be
  // paired.
  std::vector<size_t> Find(bool all_or_none) {
    // With more lines than this, try greedy pairing first, starting with the lines that have the
    // fewest candidates. Shorter inputs skip that, because it would change which values the
    // transcript captures.
    constexpr size_t kShortList = 100;
    const bool is_long = partners_.size() > kShortList;
    std::vector<size_t> lines(partners_.size());
    std::iota(lines.begin(), lines.end(), 0);
    if (is_long)
      std::ranges::stable_sort(lines, {}, [this](size_t line) { return ListOf(line).size(); });
    for (const size_t line : lines) {
      // Reset the set of tried messages (`++search_`) only after a success. A message that did not
      // help a failed search cannot help the next line either.
      if ((is_long && TakeUnused(line)) || Place(line)) {
        ++search_;
      } else if (all_or_none) {
        break;
      }
    }
    return partners_;
  }

  std::vector<size_t> FindGreedily() {
    for (size_t line = 0; line < partners_.size(); ++line) {
      if (partners_[line] == kNoPartner) TakeUnused(line);
    }
    return partners_;
  }

 private:
  // One step of an augmenting path: `line` would get the message at index `at` of its candidate
  // list.
  struct Move {
    size_t line = 0;
    size_t at = 0;
  };
  // A cursor into one candidate list: search number `search` has already tried all messages before
  // index `from`.
  struct Untried {
    size_t search = 0;
    size_t from = 0;
  };

  const std::vector<size_t>& ListOf(size_t line) const {
    return candidates_.lists[candidates_.list_of[line]];
  }

  // Pairs `line` with its first unused matching message. Returns false if there is none.
  bool TakeUnused(size_t line) {
    const std::vector<size_t>& list = ListOf(line);
    size_t& first = first_unused_[candidates_.list_of[line]];
    while (first < list.size() && line_of_[list[first]] != kNoPartner) ++first;
    for (size_t at = first; at < list.size(); ++at) {
      if (line_of_[list[at]] != kNoPartner || !may_pair_(line, list[at])) continue;
      line_of_[list[at]] = line;
      partners_[line] = list[at];
      return true;
    }
    return false;
  }

  // Pairs `line` with a message, reassigning other lines if necessary. Returns false if that is
  // impossible.
  bool Place(size_t line) {
    for (std::vector<Move> path = {Move{line, 0}}; !path.empty();) {
      const size_t message = TryNext(&path.back());
      if (message == kNoPartner) {
        path.pop_back();
      } else if (line_of_[message] != kNoPartner) {
        path.push_back({line_of_[message], 0});
      } else {
        for (const Move& move : path) {
          partners_[move.line] = ListOf(move.line)[move.at];
          line_of_[partners_[move.line]] = move.line;
        }
        return true;
      }
    }
    return false;
  }

  // Returns the next untried message that can pair with `move->line`, or kNoPartner.
  size_t TryNext(Move* move) {
    const std::vector<size_t>& list = ListOf(move->line);
    Untried& untried = untried_[candidates_.list_of[move->line]];
    if (untried.search != search_) untried = {search_, 0};
    while (untried.from < list.size() && tried_in_[list[untried.from]] == search_) ++untried.from;
    for (move->at = std::max(move->at, untried.from); move->at < list.size(); ++move->at) {
      const size_t message = list[move->at];
      if (tried_in_[message] == search_ || !may_pair_(move->line, message)) continue;
      tried_in_[message] = search_;
      return message;
    }
    return kNoPartner;
  }

  const Candidates& candidates_;
  const MayPair& may_pair_;
  std::vector<size_t> partners_;
  std::vector<size_t> line_of_;
  std::vector<size_t> tried_in_;      // by message: the last search that tried it
  std::vector<Untried> untried_;      // one per candidate list
  std::vector<size_t> first_unused_;  // one per candidate list
  size_t search_ = 1;
};

}  // namespace

std::vector<size_t> Assign(const Candidates& candidates, const MayPair& may_pair) {
  return Assignment(candidates, may_pair, {}).Find(/*all_or_none=*/false);
}

std::optional<std::vector<size_t>> AssignAll(const Candidates& candidates,
                                             const MayPair& may_pair) {
  std::vector<size_t> partners = Assignment(candidates, may_pair, {}).Find(/*all_or_none=*/true);
  if (std::ranges::count(partners, kNoPartner) > 0) return std::nullopt;
  return partners;
}

void AssignRest(const Candidates& candidates, const MayPair& may_pair,
                std::vector<size_t>* partners) {
  *partners = Assignment(candidates, may_pair, *partners).FindGreedily();
}

}  // namespace tidemark::transcript
