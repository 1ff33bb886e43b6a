#include "client/describe.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/reply.h"
#include "common/base/concat.h"

namespace tidemark::client {
namespace {

using Names = std::vector<std::string>;

// Returns the names of the endpoints that have this kind of problem, grouped by
// EndpointProblem::detail.
std::map<std::string, Names> GroupNamesByDetail(EndpointProblem::Kind kind,
                                                const AttemptsResult& result,
                                                const EndpointNames& endpoint_names) {
  std::map<std::string, Names> names_by_detail;
  for (const EndpointProblem& problem : result.problems) {
    if (problem.kind == kind) {
      names_by_detail[problem.detail].push_back(endpoint_names.names.at(problem.endpoint));
    }
  }
  return names_by_detail;
}

// Returns, for example, "n1, n2 and n3".
std::string JoinNames(const Names& names) {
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
class PhraseList {
 public:
  template <typename... Pieces>
  void Add(const Pieces&... pieces) {
    ConcatTo(&text_, text_.empty() ? "" : ", ", pieces...);
  }
  std::string TakeText() { return std::move(text_); }

 private:
  std::string text_;
};

// Returns the first part of an error text, which names the cause. The rest, such as "nothing was
// done: try again", would be wrong advice for a write whose outcome is unknown.
std::string ExtractCause(const std::string& text) {
  size_t end = text.size();
  for (const char* advice : {"; ", ": nothing was done", ": ask an", " (an earlier try"}) {
    end = std::min(end, text.find(advice));
  }
  return text.substr(0, end);
}

// If there was no final reply, adds the attempts' errors to `phrases`, because a timeout would hide
// a cause such as a full disk. Adds each reason once. Skips the reason of `shown_error` (may be
// null), which the user already sees.
void AddAttemptErrors(const AttemptsResult& result, const protocol::Error* shown_error,
                      const EndpointNames& endpoint_names, PhraseList* phrases) {
  if (result.has_final_reply) return;
  std::vector<AttemptError> reported_errors;
  if (shown_error != nullptr) {
    reported_errors.push_back({.reason = shown_error->reason, .text = shown_error->text});
  }
  for (const AttemptError& error : result.errors) {
    const auto is_same = [&error](const AttemptError& other) {
      return error.reason ? other.reason == error.reason : other.text == error.text;
    };
    if (std::ranges::any_of(reported_errors, is_same)) continue;
    reported_errors.push_back(error);
    phrases->Add(endpoint_names.names.at(error.endpoint), " answered \"", ExtractCause(error.text),
                 "\"");
  }
}

}  // namespace

std::string DescribeProblems(const AttemptsResult& result, const EndpointNames& endpoint_names) {
  PhraseList phrases;
  const int64_t elapsed_ms = result.duration.ToMillis();
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kSilent, result, endpoint_names)) {
    if (result.was_cancelled) {
      phrases.Add("stopped waiting for ", JoinNames(names), " after ", elapsed_ms, " ms");
    } else {
      phrases.Add(JoinNames(names), names.size() == 1 ? " has" : " have", " not answered within ",
                  elapsed_ms, " ms");
    }
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kDisconnected, result, endpoint_names)) {
    phrases.Add(JoinNames(names), " ", endpoint_names.disconnected_phrase, " before ",
                names.size() == 1 ? "it" : "they", " answered", InParentheses(detail));
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kUnreachable, result, endpoint_names)) {
    for (const std::string& name : names) {
      phrases.Add(name, " ", endpoint_names.unreachable_phrase, InParentheses(detail));
    }
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kDenied, result, endpoint_names)) {
    phrases.Add(JoinNames(names), names.size() == 1 ? " denies" : " deny", " access",
                InParentheses(detail));
  }
  AddAttemptErrors(result, /*shown_error=*/nullptr, endpoint_names, &phrases);
  return phrases.TakeText();
}

std::string SummarizeProblems(const AttemptsResult& result, const EndpointNames& endpoint_names) {
  PhraseList phrases;
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kDisconnected, result, endpoint_names)) {
    phrases.Add(JoinNames(names), " ", endpoint_names.disconnected_phrase);
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kUnreachable, result, endpoint_names)) {
    for (const std::string& name : names) phrases.Add(name, " ", endpoint_names.unreachable_phrase);
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kDenied, result, endpoint_names)) {
    phrases.Add(JoinNames(names), names.size() == 1 ? " denies" : " deny", " access");
  }
  for (const auto& [detail, names] :
       GroupNamesByDetail(EndpointProblem::Kind::kSilent, result, endpoint_names)) {
    phrases.Add(JoinNames(names), " did not answer");
  }
  AddAttemptErrors(result, result.reply ? FindError(result.reply->decoded) : nullptr,
                   endpoint_names, &phrases);
  return phrases.TakeText();
}

}  // namespace tidemark::client
