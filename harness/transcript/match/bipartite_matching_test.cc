#include "harness/transcript/match/bipartite_matching.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "harness/transcript/match/lcs.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

// Every line has every message as a candidate.
MatchCandidates AllCandidates(size_t lines, size_t messages) {
  std::vector<size_t> all(messages);
  std::ranges::iota(all, 0);
  return {messages, {all}, std::vector<size_t>(lines)};
}

// table[line][message] is 'x' if the two may be paired.
std::vector<size_t> Assigned(const std::vector<std::string>& table) {
  return FindMaxMatching(AllCandidates(table.size(), table[0].size()),
                         [&](size_t line, size_t message) { return table[line][message] == 'x'; });
}

TEST(Assign, FindsAPartnerForEachLineIfThatIsPossible) {
  EXPECT_EQ(Assigned({"x..", ".x.", "..x"}), (std::vector<size_t>{0, 1, 2}));
  EXPECT_EQ(Assigned({"xxx", "x..", "xx."}), (std::vector<size_t>{2, 0, 1}))
      << "a line that takes any message leaves the first two to the others";
}

TEST(Assign, LeavesOutWhatFitsNothing) {
  EXPECT_EQ(Assigned({"...", "x..", "x.."}), (std::vector<size_t>{kNoPartner, 0, kNoPartner}));
  std::vector<size_t> partners = {kNoPartner, 0, kNoPartner};
  MatchRestGreedily(
      AllCandidates(3, 3), [](size_t, size_t message) { return message != 1; }, &partners);
  EXPECT_EQ(partners, (std::vector<size_t>{2, 0, kNoPartner}));
}

// The order decides which of several fitting values a capture gets in a saved transcript.
TEST(Assign, ALaterLineOfAShortListTakesTheFirstMessageThatFits) {
  EXPECT_EQ(Assigned({"xx", "xx"}), (std::vector<size_t>{1, 0}));
}

TEST(Assign, EndsIfTwoLinesFitOnlyTheSameMessage) {
  constexpr int kEndless = 100;
  int comparisons = 0;
  const auto fits = [&](size_t, size_t message) {
    return ++comparisons < kEndless && message == 1;
  };
  EXPECT_EQ(FindMaxMatching(AllCandidates(2, 2), fits), (std::vector<size_t>{1, kNoPartner}));
  EXPECT_LT(comparisons, kEndless);
}

TEST(AssignAll, GivesUpAtTheFirstLineThatFitsNothing) {
  size_t last_compared = 0;
  EXPECT_FALSE(FindCompleteMatching(AllCandidates(3, 3), [&](size_t line, size_t) {
    last_compared = line;
    return line != 0;
  }));
  EXPECT_EQ(last_compared, 0u);
}

TEST(FindCandidates, AStringNarrowsTheCandidatesButAPatternDoesNot) {
  const std::vector<json::Json> lines = {json::Json::String("b"), json::Json::String("<any>")};
  const std::vector<json::Json> messages = {json::Json::String("a"), json::Json::String("b")};
  const MatchCandidates candidates = FindCandidates(lines, messages);
  EXPECT_EQ(candidates.lists[candidates.list_by_line[0]], std::vector<size_t>{1});
  EXPECT_EQ(candidates.lists[candidates.list_by_line[1]], (std::vector<size_t>{0, 1}));
}

TEST(Assign, MovesLinesOfALongListToMakeRoom) {
  constexpr size_t kSize = 300;
  // The last line fits only the first message, and every other line its own and the next.
  const std::vector<size_t> partners =
      FindMaxMatching(AllCandidates(kSize, kSize), [](size_t line, size_t message) {
        return line == kSize - 1 ? message == 0 : message == line || message == line + 1;
      });
  for (size_t line = 0; line < kSize; ++line) EXPECT_EQ(partners[line], (line + 1) % kSize);
}

TEST(Assign, ComparesEachLineOfALongListWithFewMessages) {
  constexpr int64_t kSize = 2000;
  const auto reply = [](json::Json id) {
    return json::Json::Object({{"type", json::Json::String("ok")}, {"id", std::move(id)}});
  };
  std::vector<json::Json> lines, messages;
  for (int64_t i = 0; i < kSize; ++i) {
    lines.push_back(reply(i < kSize / 2 ? json::Json::String("<any>") : json::Json::Number(i)));
    messages.push_back(reply(json::Json::Number(kSize - 1 - i)));
  }
  int64_t comparisons = 0;
  const std::vector<size_t> partners =
      FindMaxMatching(FindCandidates(lines, messages), [&](size_t line, size_t message) {
        ++comparisons;
        return MatchesJson(lines[line], messages[message], nullptr);
      });
  EXPECT_EQ(std::ranges::count(partners, kNoPartner), 0);
  EXPECT_LE(comparisons, 2 * kSize);
}

TEST(LongCommon, FindsWhatStaysOfLongSequencesWithFewComparisons) {
  constexpr int64_t kSize = 2000;
  std::vector<json::Json> before, after = {json::Json::Number(kSize - 1)};  // moved to the front
  for (int64_t i = 0; i < kSize; ++i) {
    before.push_back(json::Json::Number(i));
    if (i % 2 == 0) after.push_back(before.back());
  }
  int64_t comparisons = 0;
  const auto same = [&](size_t i, size_t j) {
    ++comparisons;
    return before[i] == after[j];
  };
  const IndexPairs pairs = ApproximateLcs(before.size(), after.size(), same,
                                          [&] { return FindCandidates(before, after); });
  ASSERT_EQ(pairs.size(), kSize / 2);
  for (size_t i = 0; i < pairs.size(); ++i) EXPECT_EQ(pairs[i], std::pair(2 * i, i + 1));
  EXPECT_LE(comparisons, 2 * kSize);
}

TEST(LongCommon, FindsTheLongestOfShortSequencesWithEqualElements) {
  const std::string before = "aab", after = "bab";
  const auto same = [&](size_t i, size_t j) { return before[i] == after[j]; };
  EXPECT_EQ(ApproximateLcs(3, 3, same, [] { return AllCandidates(3, 3); }).size(), 2u);
}

}  // namespace
}  // namespace tidemark::transcript
