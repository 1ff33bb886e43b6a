#include "harness/transcript/match/comparer.h"

#include <optional>
#include <set>
#include <variant>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/bipartite_matching.h"

namespace tidemark::transcript {

using json::Json;

const Json& LineComparer::JsonOf(size_t line) const {
  return std::get<ExpectedLine>(script_.lines[line].step).json;
}

bool LineComparer::LineMatches(size_t line, const std::string& actual, Captures* captures) const {
  return MatchesLine(ExpectedText(script_.lines[line]), JsonOf(line), actual, mode_, captures);
}

std::vector<Json> LineComparer::SubstitutedJsonsOf(const std::vector<size_t>& lines) const {
  std::vector<Json> jsons;
  jsons.reserve(lines.size());
  for (const size_t line : lines) jsons.push_back(SubstituteCaptures(JsonOf(line), captures_));
  return jsons;
}

bool LineComparer::MatchAndBind(size_t line, const std::string& actual) {
  Captures captures = CapturesUsedBy(JsonOf(line), captures_);
  if (!captures.empty()) captures_by_line_[line] = captures;
  if (!LineMatches(line, actual, &captures)) return false;
  captures_.merge(captures);
  return true;
}

std::vector<size_t> LineComparer::MatchLinesToMessages(
    const std::vector<size_t>& lines, const std::vector<std::string>& actual) const {
  const std::vector<Json> expected = SubstitutedJsonsOf(lines);
  const std::vector<Json> actual_jsons = ParseLinesAsJson({actual.begin(), actual.end()});
  const auto matches = [&](size_t line, size_t message) {
    Captures captures = CapturesUsedBy(JsonOf(lines[line]), captures_);
    if (mode_ != MatchMode::kJson || actual[message].contains("status_ok")) {
      return LineMatches(lines[line], actual[message], &captures);
    }
    return MatchesJson(JsonOf(lines[line]), actual_jsons[message], &captures);
  };
  const auto may_replace = [&](size_t line, size_t message) {
    return HasSameEnvelope(JsonOf(lines[line]), actual_jsons[message]);
  };
  std::vector<size_t> partners = FindMaxMatching(FindCandidates(expected, actual_jsons), matches);
  MatchRestGreedily(FindEnvelopeCandidates(expected, actual_jsons), may_replace, &partners);
  size_t next_unused = 0;
  const std::set<size_t> used_messages(partners.begin(), partners.end());
  for (size_t& partner : partners) {
    while (used_messages.contains(next_unused)) ++next_unused;
    if (partner == kNoPartner && next_unused < actual.size()) partner = next_unused++;
  }
  return partners;
}

void LineComparer::LearnCaptures(const std::vector<size_t>& lines,
                                 const std::vector<std::string>& actual) {
  const std::vector<Json> actual_jsons = ParseLinesAsJson({actual.begin(), actual.end()});
  const MatchCandidates candidates =
      FindEnvelopeCandidates(SubstitutedJsonsOf(lines), actual_jsons);
  for (size_t i = 0; i < lines.size(); ++i) {
    const Json& expected = JsonOf(lines[i]);
    for (const size_t message : candidates.lists[candidates.list_by_line[i]]) {
      bool are_all_bound = true;
      ForEachString(expected, [&](const std::string& text) {
        are_all_bound &= CaptureName(text).empty() || captures_.contains(CaptureName(text));
      });
      if (are_all_bound) break;
      if (HasSameEnvelope(expected, actual_jsons[message])) {
        KeepMatchingPatterns(expected, actual_jsons[message], &captures_);
      }
    }
  }
}

void LineComparer::LearnCapturesFromReply(size_t line, const std::string& reply) {
  KeepMatchingPatterns(JsonOf(line), ParseLinesAsJson({reply})[0], &captures_);
}

absl::StatusOr<std::string> LineComparer::ResolveNodeName(const std::string& name) const {
  if (CaptureName(name).empty()) return name;
  const std::optional<Json> value = EvaluateCapture(name, captures_);
  if (value && value->is_string()) return value->string_value();
  return absl::NotFoundError(Concat(name, " is not the name of a node, but ",
                                    value ? value->ToMessageText() : "has no value"));
}

}  // namespace tidemark::transcript
