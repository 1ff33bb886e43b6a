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

const Json& Comparer::JsonOf(size_t line) const {
  return std::get<Expected>(script_.lines[line].step).json;
}

bool Comparer::Compare(size_t line, const std::string& actual, Captures* captures) const {
  return Matches(ExpectedText(script_.lines[line]), JsonOf(line), actual, mode_, captures);
}

std::vector<Json> Comparer::JsonsOf(const std::vector<size_t>& lines) const {
  std::vector<Json> jsons;
  jsons.reserve(lines.size());
  for (const size_t line : lines) jsons.push_back(WithValues(JsonOf(line), captures_));
  return jsons;
}

bool Comparer::Same(size_t line, const std::string& actual) {
  Captures captures = CapturesIn(JsonOf(line), captures_);
  if (!captures.empty()) known_[line] = captures;
  if (!Compare(line, actual, &captures)) return false;
  captures_.merge(captures);
  return true;
}

std::vector<size_t> Comparer::PairUp(const std::vector<size_t>& lines,
                                     const std::vector<std::string>& actual) const {
  const std::vector<Json> expected = JsonsOf(lines);
  const std::vector<Json> jsons = ParseLines({actual.begin(), actual.end()});
  const auto matches = [&](size_t line, size_t message) {
    Captures captures = CapturesIn(JsonOf(lines[line]), captures_);
    if (mode_ != MatchMode::kJson || actual[message].find("status_ok") != std::string::npos)
      return Compare(lines[line], actual[message], &captures);
    return SameJson(JsonOf(lines[line]), jsons[message], &captures);
  };
  const auto may_replace = [&](size_t line, size_t message) {
    return SameExchange(JsonOf(lines[line]), jsons[message]);
  };
  std::vector<size_t> partners = Assign(FindCandidates(expected, jsons), matches);
  AssignRest(FindExchangeCandidates(expected, jsons), may_replace, &partners);
  size_t unused = 0;
  const std::set<size_t> used(partners.begin(), partners.end());
  for (size_t& partner : partners) {
    while (used.contains(unused)) ++unused;
    if (partner == kNoPartner && unused < actual.size()) partner = unused++;
  }
  return partners;
}

void Comparer::Learn(const std::vector<size_t>& lines, const std::vector<std::string>& actual) {
  const std::vector<Json> jsons = ParseLines({actual.begin(), actual.end()});
  const Candidates candidates = FindExchangeCandidates(JsonsOf(lines), jsons);
  for (size_t i = 0; i < lines.size(); ++i) {
    const Json& expected = JsonOf(lines[i]);
    for (const size_t message : candidates.lists[candidates.list_of[i]]) {
      bool knows_all = true;
      ForEachString(expected, [&](const std::string& text) {
        knows_all &= CaptureName(text).empty() || captures_.contains(CaptureName(text));
      });
      if (knows_all) break;
      if (SameExchange(expected, jsons[message]))
        WithPatterns(expected, jsons[message], &captures_);
    }
  }
}

void Comparer::LearnFromReply(size_t line, const std::string& reply) {
  WithPatterns(JsonOf(line), ParseLines({reply})[0], &captures_);
}

absl::StatusOr<std::string> Comparer::NodeNamed(const std::string& name) const {
  if (CaptureName(name).empty()) return name;
  const std::optional<Json> value = ValueOf(name, captures_);
  if (value && value->is_string()) return value->string_value();
  return absl::NotFoundError(
      Concat(name, " is not the name of a node, but ", value ? value->Spaced() : "has no value"));
}

}  // namespace tidemark::transcript
