#include "node/net/clients/refusal.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/http/problem.h"
#include "node/net/peers/hello.h"
#include "protocol/reply_codec.h"
#include "protocol/requests.h"

namespace tidemark::net {

namespace {

// Returns whether an HTTP method can begin with `c` (RFC 9110, section 5.6.2). A web page can send
// any method, not only the standard ones.
bool BeginsMethod(char c) {
  constexpr std::string_view kOthers = "!#$%&'*+-.^_`|~";
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || kOthers.find(c) != kOthers.npos;
}

std::string PortOf(std::string_view flag, uint16_t port) {
  return port == 0 ? Concat("the port of ", flag) : Concat("port ", port);
}

std::string AdviceForLines(const OwnPorts& ports) {
  return Concat("the command line and the C++ library use ",
                PortOf("--client-listen", ports.clients));
}

std::string AdviceForHttp(const OwnPorts& ports) {
  if (!ports.http) return "for HTTP, start the node with --http-listen";
  return Concat("for HTTP, use ", PortOf("--http-listen", *ports.http));
}

std::string AdviceForNodes(uint16_t port) {
  return Concat("in --cluster, name the one for nodes, ", PortOf("--peer-listen", port));
}

WrongProtocol AsLine(const std::string& text) { return {text, RefusalLine(text)}; }

WrongProtocol AsHttp(const http::Problem& problem) {
  return {problem.error.text, http::LastResponse(problem)};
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

// Detects TLS, a peer's hello and HTTP by their first bytes, none of which can begin a JSON object.
std::optional<WrongProtocol> WrongAtClientPort(std::string_view bytes, std::string_view node,
                                               const OwnPorts& ports) {
  TM_ASSERT(!bytes.empty());
  const char first = bytes.front();
  if (first == '\x16') {
    return AsLine(
        Concat("this is a TLS connection, and ", node, " was started without --client-cert"));
  }
  if (bytes.starts_with(kHelloMagic) && ports.peers) {
    return AsLine(
        Concat("this is the port of ", node, " for clients: ", AdviceForNodes(*ports.peers)));
  }
  if (!BeginsMethod(first)) return std::nullopt;
  return AsHttp(http::Unsupported(
      400, Concat(node, " does not speak HTTP here, but lines of JSON: ", AdviceForHttp(ports))));
}

std::optional<WrongProtocol> WrongAtHttpPort(std::string_view bytes, const OwnPorts& ports) {
  constexpr std::string_view kHere = "this is the port for HTTP: ";
  if (bytes.starts_with('{')) return AsLine(Concat(kHere, AdviceForLines(ports)));
  if (!bytes.starts_with(kHelloMagic) || !ports.peers) return std::nullopt;
  return AsLine(Concat(kHere, AdviceForNodes(*ports.peers)));
}

std::optional<WrongProtocol> WrongAtPeerPort(std::string_view bytes, const OwnPorts& ports) {
  constexpr std::string_view kHere = "this is the port for nodes: ";
  if (bytes.starts_with('{')) return AsLine(Concat(kHere, AdviceForLines(ports)));
  if (bytes.find(" HTTP/1.") == std::string_view::npos) return std::nullopt;
  // Reply "unavailable", so that HTTP clients try their next endpoint.
  protocol::Error error;
  error.code = protocol::ErrorCode::kUnavailable;
  error.text = Concat(kHere, AdviceForHttp(ports));
  return AsHttp(http::ProblemOf(std::move(error)));
}

}  // namespace tidemark::net
