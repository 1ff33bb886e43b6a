#include "node/net/http/problem.h"

#include <utility>

#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "node/net/http/reply_json.h"

namespace tidemark::http {
namespace {

int HttpStatusOf(const protocol::Error& error) {
  using protocol::ErrorCode;
  using protocol::Reason;
  if (error.reason == Reason::kTooLarge) return 413;
  switch (error.code) {
    case ErrorCode::kNotSupported:
      return error.reason == Reason::kAccessDenied ? 403 : 400;
    case ErrorCode::kUnavailable:
      return 503;
    case ErrorCode::kMalformed:
      return error.reason == Reason::kSeqReused ? 422 : 400;
    case ErrorCode::kIndefinite:
      // If the cluster has forgotten a write's outcome, respond with 409 rather than 504, because
      // retrying cannot help.
      return error.reason == Reason::kOutcomeForgotten ? 409 : 504;
    case ErrorCode::kAborted:
      return 409;
    case ErrorCode::kKeyMissing:
      return 404;
    case ErrorCode::kPreconditionFailed:
      if (error.reason == Reason::kIndexMismatch) return 412;
      if (error.reason == Reason::kDataFull) return 507;
      return error.reason == Reason::kCompacted ? 410 : 409;
  }
  return 500;
}

}  // namespace

Problem ProblemOf(protocol::Error error) {
  const int status = HttpStatusOf(error);
  // Drop the fields that say how a read was served: they are sent as headers, and their `reason`
  // would clash with the error's.
  error.served.reset();
  error.bounds = {};
  return {status, std::move(error)};
}

Problem Malformed(std::string text, int status) {
  return {status, {.code = protocol::ErrorCode::kMalformed, .text = std::move(text)}};
}

Problem Unsupported(int status, std::string text) {
  return {status, {.code = protocol::ErrorCode::kNotSupported, .text = std::move(text)}};
}

std::string QuotedExcerpt(std::string_view bytes) {
  return Concat("\"", json::Escaped(bytes, 60), "\"");
}

std::string_view AdviceForUnknownName(std::string_view name) {
  // Only the line protocol's read-your-writes fields get advice: HTTP uses a header instead.
  if (name != "last_write_index" && name != "session") return "";
  return ". To read your own writes, copy the header Tidemark-Session from the write's response "
         "into this request";
}

std::string_view ReasonPhrase(int status) {
  static constexpr std::pair<int, std::string_view> kReasonPhrases[] = {
      {200, "OK"},
      {204, "No Content"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {410, "Gone"},
      {412, "Precondition Failed"},
      {413, "Content Too Large"},
      {414, "URI Too Long"},
      {415, "Unsupported Media Type"},
      {417, "Expectation Failed"},
      {421, "Misdirected Request"},
      {422, "Unprocessable Content"},
      {431, "Request Header Fields Too Large"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {507, "Insufficient Storage"},
  };
  for (const auto& [code, phrase] : kReasonPhrases) {
    if (code == status) return phrase;
  }
  return "Error";
}

std::string ProblemToJson(const Problem& problem) {
  return BuildJsonObject([&problem](ReplyJson& fields) {
    const protocol::Error& error = problem.error;
    fields.Name("title", ReasonPhrase(problem.status));
    fields.Count("status", problem.status);
    fields.Name("effect", error.code == protocol::ErrorCode::kIndefinite ? "unknown" : "none");
    Describe(fields, error);
    fields.Null("reason", error.reason.has_value());
  });
}

std::string ClosingResponse(const Problem& problem) {
  const std::string body = ProblemToJson(problem) + "\n";
  return Concat("HTTP/1.1 ", problem.status, " ", ReasonPhrase(problem.status),
                "\r\nCache-Control: no-store\r\nConnection: close\r\n",
                problem.status == 503 ? "Retry-After: 1\r\n" : "",
                "Content-Type: ", kProblemContentType, "\r\nContent-Length: ", body.size(),
                "\r\n\r\n", body);
}

}  // namespace tidemark::http
