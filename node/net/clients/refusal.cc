#include "node/net/clients/refusal.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/hello/hello.h"
#include "node/net/http/problem.h"
#include "protocol/reply_codec.h"
#include "protocol/requests.h"

namespace tidemark::net {

namespace {

// Returns whether an HTTP method can begin with `c` (RFC 9110, section 5.6.2). A web page can send
// any method, not only the standard ones.
bool CanBeginHttpMethod(char c) {
  constexpr std::string_view kTokenSymbols = "!#$%&'*+-.^_`|~";
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || kTokenSymbols.contains(c);
}

std::string DescribePort(std::string_view flag, uint16_t port) {
  return port == 0 ? Concat("the port of ", flag) : Concat("port ", port);
}

std::string AdviceForLineProtocol(const OwnPorts& ports) {
  return Concat("the command line and the C++ library use ",
                DescribePort("--client-listen", ports.clients));
}

std::string AdviceForHttp(const OwnPorts& ports) {
  if (!ports.http) return "for HTTP, start the node with --http-listen";
  return Concat("for HTTP, use ", DescribePort("--http-listen", *ports.http));
}

std::string AdviceForNodes(uint16_t port) {
  return Concat("in --cluster, name the one for nodes, ", DescribePort("--peer-listen", port));
}

WrongProtocol MakeLineRefusal(const std::string& text) { return {text, RefusalLine(text)}; }

WrongProtocol MakeHttpRefusal(const http::Problem& problem) {
  return {problem.error.text, http::ClosingResponse(problem)};
}

}  // namespace

std::string RefusalLine(std::string text) {
  TM_ASSERT(!text.empty());
  protocol::Error error;
  error.code = protocol::ErrorCode::kNotSupported;
  error.text = std::move(text);
  std::string line;
  protocol::AppendConnectionError(/*msg_id=*/0, error, &line);
  return line + "\n";
}

// Detects TLS, a peer's hello and HTTP by their first bytes, none of which can begin a JSON object.
std::optional<WrongProtocol> DetectWrongProtocolAtClientPort(std::string_view bytes,
                                                             std::string_view node,
                                                             const OwnPorts& ports) {
  TM_ASSERT(!bytes.empty());
  const char first = bytes.front();
  if (first == '\x16') {
    return MakeLineRefusal(
        Concat("this is a TLS connection, and ", node, " was started without --client-cert"));
  }
  if (bytes.starts_with(kHelloMagic) && ports.peers) {
    return MakeLineRefusal(
        Concat("this is the port of ", node, " for clients: ", AdviceForNodes(*ports.peers)));
  }
  if (!CanBeginHttpMethod(first)) return std::nullopt;
  return MakeHttpRefusal(http::Unsupported(
      400, Concat(node, " does not speak HTTP here, but lines of JSON: ", AdviceForHttp(ports))));
}

std::optional<WrongProtocol> DetectWrongProtocolAtHttpPort(std::string_view bytes,
                                                           const OwnPorts& ports) {
  constexpr std::string_view kPrefix = "this is the port for HTTP: ";
  if (bytes.starts_with('{')) return MakeLineRefusal(Concat(kPrefix, AdviceForLineProtocol(ports)));
  if (!bytes.starts_with(kHelloMagic) || !ports.peers) return std::nullopt;
  return MakeLineRefusal(Concat(kPrefix, AdviceForNodes(*ports.peers)));
}

std::optional<WrongProtocol> DetectWrongProtocolAtPeerPort(std::string_view bytes,
                                                           const OwnPorts& ports) {
  constexpr std::string_view kPrefix = "this is the port for nodes: ";
  if (bytes.starts_with('{')) return MakeLineRefusal(Concat(kPrefix, AdviceForLineProtocol(ports)));
  if (!bytes.contains(" HTTP/1.")) return std::nullopt;
  // Reply "unavailable", so that HTTP clients try their next endpoint.
  protocol::Error error;
  error.code = protocol::ErrorCode::kUnavailable;
  error.text = Concat(kPrefix, AdviceForHttp(ports));
  return MakeHttpRefusal(http::ProblemOf(std::move(error)));
}

}  // namespace tidemark::net
