#include "client/describe.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/reply.h"
#include "common/base/concat.h"

namespace tidemark::client {
namespace {

using Names = std::vector<std::string>;

// Returns the names of the endpoints that have this kind of problem, grouped by Problem::detail.
std::map<std::string, Names> WithProblem(Problem::Kind kind, const AttemptsResult& result,
                                         const EndpointWords& words) {
  std::map<std::string, Names> found;
  for (const Problem& problem : result.problems) {
    if (problem.kind == kind) found[problem.detail].push_back(words.names.at(problem.endpoint));
  }
  return found;
}

// Returns, for example, "n1, n2 and n3".
std::string List(const Names& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    ConcatTo(&text, i == 0 ? "" : i + 1 == names.size() ? " and " : ", ", names[i]);
  }
  return text;
}

std::string InParentheses(const std::string& detail) {
  return detail.empty() ? "" : Concat(" (", detail, ")");
}

// Joins phrases with commas.
class Phrases {
 public:
  template <typename... Pieces>
  void Add(const Pieces&... pieces) {
    ConcatTo(&text_, text_.empty() ? "" : ", ", pieces...);
  }
  std::string Take() { return std::move(text_); }

 private:
  std::string text_;
};

// Returns the first part of an error text, which names the cause. The rest, such as "nothing was
// done: try again", would be wrong advice for a write whose outcome is unknown.
std::string CauseIn(const std::string& text) {
  size_t end = text.size();
  for (const char* advice : {"; ", ": nothing was done", ": ask an", " (an earlier try"})
    end = std::min(end, text.find(advice));
  return text.substr(0, end);
}

// If there was no final reply, adds the attempts' errors to `phrases`, because a timeout would hide
// a cause such as a full disk. Adds each reason once. Skips the reason of `shown` (may be null),
// which the user already sees.
void AddErrors(const AttemptsResult& result, const protocol::Error* shown,
               const EndpointWords& words, Phrases* phrases) {
  if (result.decided) return;
  std::vector<AttemptError> named;
  if (shown != nullptr) named.push_back({.reason = shown->reason, .text = shown->text});
  for (const AttemptError& error : result.errors) {
    const auto is_same = [&error](const AttemptError& other) {
      return error.reason ? other.reason == error.reason : other.text == error.text;
    };
    if (std::ranges::any_of(named, is_same)) continue;
    named.push_back(error);
    phrases->Add(words.names.at(error.endpoint), " answered \"", CauseIn(error.text), "\"");
  }
}

}  // namespace

std::string DescribeProblems(const AttemptsResult& result, const EndpointWords& words) {
  Phrases phrases;
  const int64_t ms = result.took.ToMillis();
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kSilent, result, words)) {
    if (result.cancelled) {
      phrases.Add("stopped waiting for ", List(names), " after ", ms, " ms");
    } else {
      phrases.Add(List(names), names.size() == 1 ? " has" : " have", " not answered within ", ms,
                  " ms");
    }
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kDisconnected, result, words)) {
    phrases.Add(List(names), " ", words.has_gone, " before ", names.size() == 1 ? "it" : "they",
                " answered", InParentheses(detail));
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kUnreachable, result, words)) {
    for (const std::string& name : names) {
      phrases.Add(name, " ", words.is_unreachable, InParentheses(detail));
    }
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kDenied, result, words)) {
    phrases.Add(List(names), names.size() == 1 ? " denies" : " deny", " access",
                InParentheses(detail));
  }
  AddErrors(result, /*shown=*/nullptr, words, &phrases);
  return phrases.Take();
}

std::string SummarizeProblems(const AttemptsResult& result, const EndpointWords& words) {
  Phrases phrases;
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kDisconnected, result, words)) {
    phrases.Add(List(names), " ", words.has_gone);
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kUnreachable, result, words)) {
    for (const std::string& name : names) phrases.Add(name, " ", words.is_unreachable);
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kDenied, result, words)) {
    phrases.Add(List(names), names.size() == 1 ? " denies" : " deny", " access");
  }
  for (const auto& [detail, names] : WithProblem(Problem::Kind::kSilent, result, words)) {
    phrases.Add(List(names), " did not answer");
  }
  AddErrors(result, result.reply ? ErrorIn(result.reply->typed) : nullptr, words, &phrases);
  return phrases.Take();
}

}  // namespace tidemark::client
