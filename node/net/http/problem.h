// HTTP errors: a status and an application/problem+json body (RFC 9457).
#ifndef TIDEMARK_NODE_NET_HTTP_PROBLEM_H_
#define TIDEMARK_NODE_NET_HTTP_PROBLEM_H_

#include <string>
#include <string_view>

#include "protocol/requests.h"

namespace tidemark::http {

inline constexpr std::string_view kProblemContentType = "application/problem+json";

struct Problem {
  int status = 400;
  protocol::Error error;
  std::string_view token_error = {};  // for WWW-Authenticate (RFC 6750, section 3.1)
};

// Maps a protocol error to its HTTP status.
Problem ProblemOf(protocol::Error error);
// These two build kMalformed and kNotSupported errors. Untrusted bytes in `text` must be quoted
// with QuotedExcerpt().
Problem Malformed(std::string text, int status = 400);
Problem Unsupported(int status, std::string text);
std::string QuotedExcerpt(std::string_view bytes);
// Returns advice to append to the error for an unknown parameter or field, or an empty text.
std::string_view AdviceForUnknownName(std::string_view name);

// Returns the reason phrase of an HTTP status, such as "Not Found" for 404.
std::string_view ReasonPhrase(int status);
// Returns the problem as one line of JSON, without a newline.
std::string ProblemToJson(const Problem& problem);
// Returns a complete HTTP response, for a connection that is closed before its request is read.
std::string ClosingResponse(const Problem& problem);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_PROBLEM_H_
