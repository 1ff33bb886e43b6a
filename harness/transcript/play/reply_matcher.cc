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
bool ResemblesExpected(const Json& expected, const Json& message) {
  if (MatchesJson(expected, message, nullptr)) return true;
  const Json* const body = expected.Find("body");
  return body != nullptr && HasSameEnvelope(expected, message) &&
         IsOfExpectedType(*body, *message.Find("body"));
}

}  // namespace

ReplyMatcher::ReplyMatcher(const Script& script) : script_(script), pairing_(PairReplies(script)) {
  for (const auto& [line, request] : pairing_.request_by_reply) {
    expected_line_by_request_[request] = line;
  }
}

const std::string* ReplyMatcher::EarlyReply(size_t line) const {
  const auto request = pairing_.request_by_reply.find(line);
  if (request == pairing_.request_by_reply.end()) return nullptr;
  const auto reply = skipped_replies_.find(request->second);
  return reply == skipped_replies_.end() ? nullptr : &reply->second;
}

void ReplyMatcher::SetWaitingLines(const std::vector<size_t>& lines) {
  awaited_requests_.clear();
  waiting_lines_.clear();
  accepts_any_message_ = false;
  for (const size_t line : lines) {
    waiting_lines_.emplace(InReplyToOf(std::get<ExpectedLine>(script_.lines[line].step).json),
                           line);
    const auto request = pairing_.request_by_reply.find(line);
    if (request == pairing_.request_by_reply.end()) continue;
    awaited_requests_.insert(request->second);
    accepts_any_message_ |= consumed_requests_.contains(request->second);
  }
}

bool ReplyMatcher::EndsWait(const ReceivedOutput& output) const {
  if (accepts_any_message_ || !output.request_line ||
      awaited_requests_.contains(*output.request_line)) {
    return true;
  }
  // Also accept a message that resembles a waiting line, because the pairing of lines and requests
  // is a guess if a msg_id is reused or in_reply_to is missing.
  const Json message = ParseLinesAsJson({output.text})[0];
  const auto resembles_line_with = [&](std::optional<int64_t> id) {
    const auto [begin, end] = waiting_lines_.equal_range(id);
    return std::any_of(begin, end, [&](const auto& line) {
      return ResemblesExpected(std::get<ExpectedLine>(script_.lines[line.second].step).json,
                               message);
    });
  };
  return resembles_line_with(InReplyToOf(message)) || resembles_line_with(std::nullopt);
}

ActualLine ReplyMatcher::OnConsumed(const ReceivedOutput& output) {
  if (output.request_line) consumed_requests_.insert(*output.request_line);
  return ToActualLine(output);
}

ActualLine ReplyMatcher::OnSkipped(const ReceivedOutput& output) {
  if (output.request_line) skipped_replies_[*output.request_line] = output.text;
  return ToActualLine(output);
}

ActualLine ReplyMatcher::ToActualLine(const ReceivedOutput& output) const {
  const auto line = output.request_line ? expected_line_by_request_.find(*output.request_line)
                                        : expected_line_by_request_.end();
  return {output.text, output.script_line,
          line == expected_line_by_request_.end() ? std::nullopt : std::optional(line->second)};
}

}  // namespace tidemark::transcript
