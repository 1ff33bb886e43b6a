#include "node/serve/replica/upstream_port.h"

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
constexpr size_t kMaxReplyBytes = 3 * kMaxLimits.answer_bytes;
constexpr size_t kMaxUnsentUpstreamBytes = size_t{128} << 20;
// The msg_id of `auth` requests. The replica numbers its own requests from 1.
constexpr int64_t kAuthMsgId = 0;
constexpr Duration kDnsRefreshInterval = Duration::Millis(5'000);
constexpr Duration kCredentialRefreshInterval = Duration::Millis(1'000);
// The minimum interval between BytesArrived inputs, so that the step loop does not wake up for each
// packet of a long reply.
constexpr Duration kProgressReportInterval = Duration::Millis(50);

std::string AuthLine(const std::string& token) {
  std::string line = Concat(R"({"type": "auth", "msg_id": )", kAuthMsgId, R"(, "token": )");
  json::AppendQuoted(token, &line);
  return line + "}\n";
}

// Removes the spaces that the encoder puts outside strings. With those spaces, a forwarded request
// could exceed max_line_bytes although the client's original line did not.
std::string CompactJson(std::string_view line) {
  std::string compact;
  compact.reserve(line.size());
  for (size_t offset = 0, end = 0; offset < line.size(); offset = end) {
    end = line[offset] == '"' ? json::SkipString(line, offset) : offset + 1;
    if (line[offset] != ' ') compact += line.substr(offset, end - offset);
  }
  return compact;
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

  std::string* output_buffer() { return out(); }
  void FlushOrClose() {
    if (unsent_bytes() > kMaxUnsentUpstreamBytes) return Close("it does not read the requests");
    if (handshake_done()) Flush();
  }
  bool IsStillTrusted() const { return !handshake_done() || transport().CertificateStillValid(); }

 private:
  void OnOpen() override { Flush(); }
  bool MayRead() const override { return true; }
  void OnEndOfInput() override { Close("it has closed the connection"); }
  void OnLostEarly(const std::string& reason) override { Close(reason); }
  void OnClosed(const std::string& reason) override {
    port_->OnConnectionLost({connect_.connection, reason,
                             refusal_reason_ == protocol::Reason::kAccessDenied,
                             refusal_reason_ == protocol::Reason::kOverloaded});
  }

  void OnBytes(std::string_view bytes) override {
    std::vector<replica::Input> replies;
    std::string problem;
    while (problem.empty()) {
      const std::optional<LineSplitter::Line> line = line_splitter_.Next(&bytes);
      if (!line) break;
      problem = HandleLine(*line, &replies);
    }
    if (line_splitter_.within_line() && Now() >= next_progress_report_at_) {
      next_progress_report_at_ = Now() + kProgressReportInterval;
      replies.emplace_back(replica::BytesArrived{connect_.connection});
    }
    if (!replies.empty()) port_->deliver_(std::move(replies));
    if (!problem.empty()) Close(problem);
  }

  // Parses one reply line into `replies`. Returns why the connection must close, or an empty
  // string.
  std::string HandleLine(const LineSplitter::Line& line, std::vector<replica::Input>* replies) {
    if (line.truncated) return "it has sent a line that is too long";
    const auto wrong_protocol_error = [&] {
      return Concat("it is no port for the line protocol of Tidemark, but has sent ",
                    OneLine(wire::MaskSecrets(line.text.substr(0, 400)), 200));
    };
    auto [in_reply_to, reply] = protocol::ParseReplyLine(line.text);
    if (in_reply_to > kAuthMsgId) {
      size_t compressed_bytes = 0;
      if (!reply) {
        const std::optional<std::string> decompressed = DecompressReply(line.text);
        if (decompressed) reply = protocol::ParseReplyLine(*decompressed).reply;
        compressed_bytes = line.text.size();
      }
      // Do not quote the reply, because it may have values.
      if (!reply) return "it has sent a reply that this replica cannot read";
      has_replied_ = true;
      reply->to.msg_id = *in_reply_to;
      replies->emplace_back(
          replica::UpstreamReply{connect_.connection, *std::move(reply), compressed_bytes});
      return "";
    }
    const auto* const error = reply ? std::get_if<protocol::Error>(&reply->body) : nullptr;
    if (error == nullptr) return in_reply_to == kAuthMsgId ? "" : wrong_protocol_error();
    // Ignore the `auth` error of an upstream that uses no access tokens: it serves this replica
    // anyway.
    if (in_reply_to == kAuthMsgId && error->text.ends_with(protocol::phrases::kWithoutTokens)) {
      return "";
    }
    // Ignore the refusal of a new access token on an established connection, which keeps the old
    // token's rights.
    if (in_reply_to == kAuthMsgId && has_replied_) return "";
    refusal_reason_ = error->reason;
    return error->text.empty() ? wrong_protocol_error() : error->text;
  }

  UpstreamPort* const port_;
  const replica::Connect connect_;
  LineSplitter line_splitter_{kMaxReplyBytes};
  Time next_progress_report_at_;
  bool has_replied_ = false;
  std::optional<protocol::Reason> refusal_reason_;
};

UpstreamPort::UpstreamPort(UpstreamOptions options, const Tls* tls, IoThread* thread,
                           DeliverCallback deliver)
    : options_(std::move(options)), tls_(tls), thread_(thread), deliver_(std::move(deliver)) {
  thread_->loop()->Post([this] {
    RefreshDns();
    if (!options_.token_file.empty() || tls_ != nullptr) RefreshCredentials();
  });
}

UpstreamPort::~UpstreamPort() = default;

void UpstreamPort::ExecuteOutput(replica::Output* out) {
  if (out->connects.empty() && out->requests.empty() && out->closes.empty()) return;
  for (replica::UpstreamRequest& upstream_request : out->requests) {
    auto* const feed = std::get_if<protocol::FeedRequest>(&upstream_request.request.body);
    if (feed != nullptr) feed->accepts_zstd = feed->is_loading;
  }
  replica::Output actions{std::move(out->connects), std::move(out->requests),
                          std::move(out->closes)};
  thread_->loop()->Post([this, actions = std::move(actions)] { ExecuteInIoThread(actions); });
}

void UpstreamPort::ExecuteInIoThread(const replica::Output& out) {
  for (const replica::Connect& connect : out.connects) Open(connect);
  std::vector<std::shared_ptr<UpstreamConnection>> to_flush;
  for (const auto& [id, request] : out.requests) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;  // the connection's loss was already reported
    ConnectionState& state = found->second;
    if (state.connection == nullptr) continue;
    ConcatTo(state.connection->output_buffer(),
             CompactJson(protocol::FormatRequestLine("", request)), "\n");
    if (std::ranges::count(to_flush, state.connection) == 0) to_flush.push_back(state.connection);
  }
  for (const auto& connection : to_flush) {
    if (connection->open()) connection->FlushOrClose();
  }
  for (const replica::ConnectionId id : out.closes) {
    const auto state = connections_.extract(id);
    if (state && state.mapped().connection) state.mapped().connection->Close("");
  }
}

void UpstreamPort::Open(const replica::Connect& connect) {
  ConnectionState& state = connections_[connect.connection];
  if (!options_.token_file.empty()) {
    const absl::StatusOr<std::string> token = ReadAccessToken(options_.token_file);
    if (!token.ok()) {
      return OnConnectionLost({connect.connection, std::string(token.status().message())});
    }
    state.token = *token;
  }
  // Refresh the DNS lookup: after a failure the name may have a new address, as when a container
  // restarts.
  if (!connect.address.empty()) Resolve(connect.upstream_index, 0);
  absl::StatusOr<Address> address = options_.addresses[connect.upstream_index];
  if (!connect.address.empty()) address = ParseAddress(connect.address, address->port);
  if (!address.ok()) {
    return OnConnectionLost({connect.connection, std::string(address.status().message())});
  }
  const absl::StatusOr<std::vector<Endpoint>> numeric_endpoints =
      LookUp(*address, /*only_number=*/true);
  // For a host name, only resolve it. The replica then connects to the resulting IP addresses.
  numeric_endpoints.ok() ? Connect(connect, numeric_endpoints->front())
                         : Resolve(connect.upstream_index, connect.connection);
}

// If the lookup fails, the replica keeps the addresses that it already has.
void UpstreamPort::Resolve(size_t upstream_index, replica::ConnectionId waiting_connection) {
  thread_->loop()->Resolve(
      options_.addresses[upstream_index],
      [this, upstream_index, waiting_connection](const auto& endpoints) {
        if (!endpoints.ok()) {
          return OnConnectionLost({waiting_connection, std::string(endpoints.status().message())});
        }
        replica::HostResolved resolved{upstream_index};
        for (const Endpoint& endpoint : *endpoints) {
          resolved.addresses.push_back(endpoint.ToString());
        }
        DeliverOne(std::move(resolved));
      });
}

void UpstreamPort::RefreshDns() {
  for (size_t upstream_index = 0; upstream_index < options_.addresses.size(); ++upstream_index) {
    if (!LookUp(options_.addresses[upstream_index], /*only_number=*/true).ok()) {
      Resolve(upstream_index, 0);
    }
  }
  thread_->loop()->RunAfter(kDnsRefreshInterval, [this] { RefreshDns(); });
}

void UpstreamPort::RefreshCredentials() {
  thread_->loop()->RunAfter(kCredentialRefreshInterval, [this] { RefreshCredentials(); });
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
  for (const auto& [id, state] : connections_) {
    if (state.connection && !state.connection->IsStillTrusted()) {
      untrusted.push_back(state.connection);
    }
  }
  for (const auto& connection : untrusted) {
    connection->Close("its certificate is not accepted any more");
  }
}

// The open connections get the new token too, so that revoking the old one breaks no request.
void UpstreamPort::SendChangedToken(const std::string& token) {
  std::vector<std::shared_ptr<UpstreamConnection>> outdated;
  for (auto& [id, state] : connections_) {
    if (state.connection && std::exchange(state.token, token) != token) {
      outdated.push_back(state.connection);
    }
  }
  for (const auto& connection : outdated) {
    connection->output_buffer()->append(AuthLine(token));
    connection->FlushOrClose();
  }
}

void UpstreamPort::Connect(const replica::Connect& connect, const Endpoint& endpoint) {
  const auto fail = [&](std::string reason) {
    OnConnectionLost({connect.connection, std::move(reason)});
  };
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
      tls_ ? tls_->Connect(*fd, options_.addresses[connect.upstream_index].host)
           : NewPlainTransport(*fd),
      endpoint.ToString());
  ConnectionState& state = connections_.at(connect.connection);
  if (!state.token.empty()) connection->output_buffer()->append(AuthLine(state.token));
  state.connection = connection;
  connection->Start();
}

void UpstreamPort::OnConnectionLost(replica::ConnectionLost lost) {
  auto state = connections_.extract(lost.connection);
  if (!state) return;  // the replica has already closed the connection
  // Destroy the connection later, because it may be the caller.
  thread_->loop()->Post([connection = std::move(state.mapped().connection)] {});
  DeliverOne(std::move(lost));
}

void UpstreamPort::DeliverOne(replica::Input input) {
  std::vector<replica::Input> inputs;
  inputs.push_back(std::move(input));
  deliver_(std::move(inputs));
}

}  // namespace tidemark::net
