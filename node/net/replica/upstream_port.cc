#include "node/net/replica/upstream_port.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/skip.h"
#include "common/net/clock.h"
#include "common/net/connection.h"
#include "common/text/line_splitter.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "common/tls/piped_files.h"
#include "node/net/clients/compressed_reply.h"
#include "node/wire/gateway.h"
#include "protocol/error_phrases.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"

namespace tidemark::net {
namespace {

constexpr Liveness kUpstreamLiveness{.idle = Duration::Millis(10'000),
                                     .unacknowledged = Duration::Millis(10'000)};
// The longest accepted reply line. It is generous because a page of the change feed may hold a
// whole log entry.
constexpr size_t kMaxReplyBytes = 3 * kMaxLimits.answer;
constexpr size_t kMaxUnsentUpstream = size_t{128} << 20;
// The msg_id of `auth` requests. The replica numbers its own requests from 1.
constexpr int64_t kAuthId = 0;
constexpr Duration kBetweenLookUps = Duration::Millis(5'000);
constexpr Duration kBetweenCredentialReads = Duration::Millis(1'000);
// The minimum interval between BytesArrived inputs, so that the step loop does not wake up for each
// packet of a long reply.
constexpr Duration kBetweenSignsOfLife = Duration::Millis(50);

std::string AuthLine(const std::string& token) {
  std::string line = Concat(R"({"type": "auth", "msg_id": )", kAuthId, R"(, "token": )");
  json::AppendQuoted(token, &line);
  return line + "}\n";
}

// Removes the spaces that the encoder puts outside strings. With those spaces, a forwarded request
// could exceed max_line_bytes although the client's original line did not.
std::string WithoutSpaces(std::string_view line) {
  std::string kept;
  kept.reserve(line.size());
  for (size_t at = 0, end = 0; at < line.size(); at = end) {
    end = line[at] == '"' ? json::SkipString(line, at) : at + 1;
    if (line[at] != ' ') kept += line.substr(at, end - at);
  }
  return kept;
}

}  // namespace

absl::StatusOr<std::string> ReadAccessToken(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadTextOrKept(path);
  if (!text.ok()) return text.status();
  const std::string_view token = FirstLineThatIsNoComment(*text);
  if (token.empty() || !std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) {
    return absl::InvalidArgumentError(
        Concat(path, " must have a line with the access token and nothing else"));
  }
  return std::string(token);
}

class UpstreamPort::UpstreamConnection final : public Connection {
 public:
  UpstreamConnection(UpstreamPort* port, const replica::Connect& connect, int fd,
                     std::unique_ptr<Transport> transport, std::string remote_address)
      : Connection(port->thread_->io(), fd, NewConnectingTransport(fd, std::move(transport)),
                   std::move(remote_address)),
        port_(port),
        connect_(connect) {}

  std::string* unsent() { return out(); }
  void Send() {
    if (unsent_bytes() > kMaxUnsentUpstream) return Close("it does not read the requests");
    if (handshake_done()) Flush();
  }
  bool IsStillTrusted() const { return !handshake_done() || transport().CertificateStillValid(); }

 private:
  void OnOpen() override { Flush(); }
  bool MayRead() const override { return true; }
  void OnEndOfInput() override { Close("it has closed the connection"); }
  void OnLostEarly(const std::string& reason) override { Close(reason); }
  void OnClosed(const std::string& reason) override {
    port_->Lose({connect_.connection, reason, refusal_ == protocol::Reason::kAccessDenied,
                 refusal_ == protocol::Reason::kOverloaded});
  }

  void OnBytes(std::string_view bytes) override {
    std::vector<replica::Input> replies;
    std::string problem;
    while (problem.empty()) {
      const std::optional<LineSplitter::Line> line = lines_.Next(&bytes);
      if (!line) break;
      problem = Take(*line, &replies);
    }
    if (lines_.within_line() && Now() >= next_sign_of_life_) {
      next_sign_of_life_ = Now() + kBetweenSignsOfLife;
      replies.emplace_back(replica::BytesArrived{connect_.connection});
    }
    if (!replies.empty()) port_->deliver_(std::move(replies));
    if (!problem.empty()) Close(problem);
  }

  // Parses one reply line into `replies`. Returns why the connection must close, or an empty
  // string.
  std::string Take(const LineSplitter::Line& line, std::vector<replica::Input>* replies) {
    if (line.truncated) return "it has sent a line that is too long";
    const auto stranger = [&] {
      return Concat("it is no port for the line protocol of Tidemark, but has sent ",
                    OneLine(wire::WithoutSecrets(line.text.substr(0, 400)), 200));
    };
    auto [request, reply] = protocol::ReadReplyLine(line.text);
    if (request > kAuthId) {
      size_t compressed_bytes = 0;
      if (!reply) {
        const std::optional<std::string> plain = DecompressReply(line.text);
        if (plain) reply = protocol::ReadReplyLine(*plain).reply;
        compressed_bytes = line.text.size();
      }
      // Do not quote the reply, because it may have values.
      if (!reply) return "it has sent a reply that this replica cannot read";
      has_replied_ = true;
      reply->to.request = *request;
      replies->emplace_back(
          replica::UpstreamReply{connect_.connection, *std::move(reply), compressed_bytes});
      return "";
    }
    const auto* const error = reply ? std::get_if<protocol::Error>(&reply->body) : nullptr;
    if (error == nullptr) return request == kAuthId ? "" : stranger();
    // Ignore the `auth` error of an upstream that uses no access tokens: it serves this replica
    // anyway.
    if (request == kAuthId && error->text.ends_with(protocol::phrases::kWithoutTokens)) return "";
    // Ignore the refusal of a new access token on an established connection, which keeps the old
    // token's rights.
    if (request == kAuthId && has_replied_) return "";
    refusal_ = error->reason;
    return error->text.empty() ? stranger() : error->text;
  }

  UpstreamPort* const port_;
  const replica::Connect connect_;
  LineSplitter lines_{kMaxReplyBytes};
  Time next_sign_of_life_;
  bool has_replied_ = false;
  std::optional<protocol::Reason> refusal_;
};

UpstreamPort::UpstreamPort(UpstreamOptions options, const Tls* tls, IoThread* thread,
                           Deliver deliver)
    : options_(std::move(options)), tls_(tls), thread_(thread), deliver_(std::move(deliver)) {
  thread_->loop()->Post([this] {
    RefreshNames();
    if (!options_.token_file.empty() || tls_ != nullptr) RefreshCredentials();
  });
}

UpstreamPort::~UpstreamPort() = default;

void UpstreamPort::CarryOut(replica::Output* out) {
  if (out->connects.empty() && out->requests.empty() && out->closes.empty()) return;
  for (replica::UpstreamRequest& sent : out->requests) {
    auto* const feed = std::get_if<protocol::FeedRequest>(&sent.request.body);
    if (feed != nullptr) feed->zstd = feed->loads;
  }
  replica::Output taken{std::move(out->connects), std::move(out->requests), std::move(out->closes)};
  thread_->loop()->Post([this, taken = std::move(taken)] { Run(taken); });
}

void UpstreamPort::Run(const replica::Output& out) {
  for (const replica::Connect& connect : out.connects) Open(connect);
  std::vector<std::shared_ptr<UpstreamConnection>> used;
  for (const auto& [id, request] : out.requests) {
    const auto found = links_.find(id);
    if (found == links_.end()) continue;  // the connection's loss was already reported
    Link& link = found->second;
    if (link.connection == nullptr) continue;
    ConcatTo(link.connection->unsent(), WithoutSpaces(protocol::RequestLine("", request)), "\n");
    if (std::ranges::count(used, link.connection) == 0) used.push_back(link.connection);
  }
  for (const auto& connection : used) {
    if (connection->open()) connection->Send();
  }
  for (const replica::ConnectionId id : out.closes) {
    const auto link = links_.extract(id);
    if (link && link.mapped().connection) link.mapped().connection->Close("");
  }
}

void UpstreamPort::Open(const replica::Connect& connect) {
  Link& link = links_[connect.connection];
  if (!options_.token_file.empty()) {
    const absl::StatusOr<std::string> token = ReadAccessToken(options_.token_file);
    if (!token.ok()) return Lose({connect.connection, std::string(token.status().message())});
    link.token = *token;
  }
  // Refresh the DNS lookup: after a failure the name may have a new address, as when a container
  // restarts.
  if (!connect.address.empty()) Resolve(connect.upstream, 0);
  absl::StatusOr<Address> address = options_.addresses[connect.upstream];
  if (!connect.address.empty()) address = ParseAddress(connect.address, address->port);
  if (!address.ok()) return Lose({connect.connection, std::string(address.status().message())});
  const absl::StatusOr<std::vector<Endpoint>> number = LookUp(*address, /*only_number=*/true);
  // For a host name, only resolve it. The replica then connects to the resulting IP addresses.
  number.ok() ? Connect(connect, number->front()) : Resolve(connect.upstream, connect.connection);
}

// If the lookup fails, the replica keeps the addresses that it already has.
void UpstreamPort::Resolve(size_t upstream, replica::ConnectionId waiting) {
  thread_->loop()->Resolve(options_.addresses[upstream],
                           [this, upstream, waiting](const auto& found) {
                             if (!found.ok())
                               return Lose({waiting, std::string(found.status().message())});
                             replica::Resolved resolved{upstream};
                             for (const Endpoint& endpoint : *found)
                               resolved.addresses.push_back(endpoint.ToString());
                             DeliverOne(std::move(resolved));
                           });
}

void UpstreamPort::RefreshNames() {
  for (size_t upstream = 0; upstream < options_.addresses.size(); ++upstream) {
    if (!LookUp(options_.addresses[upstream], /*only_number=*/true).ok()) Resolve(upstream, 0);
  }
  thread_->loop()->RunAfter(kBetweenLookUps, [this] { RefreshNames(); });
}

void UpstreamPort::RefreshCredentials() {
  thread_->loop()->RunAfter(kBetweenCredentialReads, [this] { RefreshCredentials(); });
  // Read the token before the CA file. If both are replaced, the new token then does not go to an
  // upstream that only the old CA file accepts.
  const absl::StatusOr<std::string> token =
      options_.token_file.empty() ? std::string() : ReadAccessToken(options_.token_file);
  if (tls_ != nullptr) CloseUntrusted();
  if (token.ok()) SendChangedToken(*token);
}

void UpstreamPort::CloseUntrusted() {
  tls_->Refresh();
  std::vector<std::shared_ptr<UpstreamConnection>> untrusted;
  for (const auto& [id, link] : links_) {
    if (link.connection && !link.connection->IsStillTrusted()) untrusted.push_back(link.connection);
  }
  for (const auto& connection : untrusted) {
    connection->Close("its certificate is not accepted any more");
  }
}

// The open connections get the new token too, so that revoking the old one breaks no request.
void UpstreamPort::SendChangedToken(const std::string& token) {
  std::vector<std::shared_ptr<UpstreamConnection>> outdated;
  for (auto& [id, link] : links_) {
    if (link.connection && std::exchange(link.token, token) != token)
      outdated.push_back(link.connection);
  }
  for (const auto& connection : outdated) {
    connection->unsent()->append(AuthLine(token));
    connection->Send();
  }
}

void UpstreamPort::Connect(const replica::Connect& connect, const Endpoint& endpoint) {
  const auto fail = [&](std::string why) { Lose({connect.connection, std::move(why)}); };
  if (tls_ == nullptr && !endpoint.IsLoopback() && !options_.insecure_network) {
    return fail(
        "it is on another machine, and everything would be sent there unencrypted: use --ca, or "
        "allow it with --insecure-network");
  }
  const absl::StatusOr<int> fd = StartConnecting(endpoint);
  if (!fd.ok()) return fail(std::string(fd.status().message()));
  ConfigureSocket(*fd, kUpstreamLiveness);
  const auto connection = std::make_shared<UpstreamConnection>(
      this, connect, *fd,
      tls_ ? tls_->Connect(*fd, options_.addresses[connect.upstream].host) : NewPlainTransport(*fd),
      endpoint.ToString());
  Link& link = links_.at(connect.connection);
  if (!link.token.empty()) connection->unsent()->append(AuthLine(link.token));
  link.connection = connection;
  connection->Start();
}

void UpstreamPort::Lose(replica::ConnectionLost lost) {
  auto link = links_.extract(lost.connection);
  if (!link) return;  // the replica has already closed the connection
  // Destroy the connection later, because it may be the caller.
  thread_->loop()->Post([connection = std::move(link.mapped().connection)] {});
  DeliverOne(std::move(lost));
}

void UpstreamPort::DeliverOne(replica::Input input) {
  std::vector<replica::Input> inputs;
  inputs.push_back(std::move(input));
  deliver_(std::move(inputs));
}

}  // namespace tidemark::net
