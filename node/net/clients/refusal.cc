#include "node/net/clients/refusal.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/reply_codec.h"
#include "protocol/requests.h"

namespace tidemark::net {

namespace {

// Whether a method of HTTP may begin with it (RFC 9110, section 5.6.2). A web page may choose any
// method, not only those that have a meaning.
bool BeginsMethod(char c) {
  constexpr std::string_view kOthers = "!#$%&'*+-.^_`|~";
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || kOthers.find(c) != kOthers.npos;
}

}  // namespace

std::string RefusalLine(std::string text) {
  TM_ASSERT(!text.empty());
  protocol::Error error;
  error.code = protocol::ErrorCode::kNotSupported;
  error.text = std::move(text);
  std::string line;
  protocol::AppendRefusal(/*msg_id=*/0, error, &line);
  return line + "\n";
}

// No JSON object begins with any of these bytes.
WrongProtocol DetectWrongProtocol(std::string_view bytes, std::string_view node) {
  TM_ASSERT(!bytes.empty());
  const char first = bytes.front();
  if (first == '\x16') {
    return {Concat("this is a TLS connection, and ", node, " was started without --client-cert"),
            ""};
  }
  if (first == 't') {
    return {
        Concat("this is the port of ", node, " for clients: in --cluster, name the one for nodes"),
        ""};
  }
  if (BeginsMethod(first)) {
    return {Concat(node, " does not speak HTTP here: clients send lines of JSON"),
            "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: "
            "close\r\n\r\n"};
  }
  return {};
}

}  // namespace tidemark::net
