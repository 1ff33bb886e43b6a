#include "harness/transcript/play/reply_matcher.h"

#include <algorithm>
#include <variant>

#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

using json::Json;

std::optional<int64_t> InReplyToOf(const Json& message) {
  const Json* const body = message.Find("body");
  const Json* const id = body == nullptr ? nullptr : body->Find("in_reply_to");
  return id != nullptr && id->is_number() ? id->AsInt64() : std::nullopt;
}

// Returns whether the message differs from the line at most in the values of its fields.
bool Resembles(const Json& expected, const Json& message) {
  if (SameJson(expected, message, nullptr)) return true;
  const Json* const body = expected.Find("body");
  return body != nullptr && SameExchange(expected, message) &&
         IsOfExpectedType(*body, *message.Find("body"));
}

}  // namespace

OwnReplies::OwnReplies(const Script& script) : script_(script), pairing_(PairReplies(script)) {
  for (const auto& [line, request] : pairing_.requests) expected_[request] = line;
}

const std::string* OwnReplies::EarlyReply(size_t line) const {
  const auto request = pairing_.requests.find(line);
  if (request == pairing_.requests.end()) return nullptr;
  const auto reply = passed_over_.find(request->second);
  return reply == passed_over_.end() ? nullptr : &reply->second;
}

void OwnReplies::Await(const std::vector<size_t>& lines) {
  awaited_.clear();
  waiting_.clear();
  awaits_any_ = false;
  for (const size_t line : lines) {
    waiting_.emplace(InReplyToOf(std::get<Expected>(script_.lines[line].step).json), line);
    const auto request = pairing_.requests.find(line);
    if (request == pairing_.requests.end()) continue;
    awaited_.insert(request->second);
    awaits_any_ |= taken_.contains(request->second);
  }
}

bool OwnReplies::EndsWait(const Arrival& arrival) const {
  if (awaits_any_ || !arrival.request || awaited_.contains(*arrival.request)) return true;
  // Also accept a message that resembles a waiting line, because the pairing of lines and requests
  // is a guess if a msg_id is reused or in_reply_to is missing.
  const Json message = ParseLines({arrival.text})[0];
  const auto resembles_line_with = [&](std::optional<int64_t> id) {
    const auto [begin, end] = waiting_.equal_range(id);
    return std::any_of(begin, end, [&](const auto& line) {
      return Resembles(std::get<Expected>(script_.lines[line.second].step).json, message);
    });
  };
  return resembles_line_with(InReplyToOf(message)) || resembles_line_with(std::nullopt);
}

Actual OwnReplies::Take(const Arrival& arrival) {
  if (arrival.request) taken_.insert(*arrival.request);
  return ActualOf(arrival);
}

Actual OwnReplies::PassOver(const Arrival& arrival) {
  if (arrival.request) passed_over_[*arrival.request] = arrival.text;
  return ActualOf(arrival);
}

Actual OwnReplies::ActualOf(const Arrival& arrival) const {
  const auto line = arrival.request ? expected_.find(*arrival.request) : expected_.end();
  return {arrival.text, arrival.line,
          line == expected_.end() ? std::nullopt : std::optional(line->second)};
}

}  // namespace tidemark::transcript
