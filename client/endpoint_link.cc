#include "client/endpoint_link.h"

#include <algorithm>
#include <utility>

#include "client/environment.h"
#include "common/base/assert.h"

namespace tidemark::client {
namespace {

// A connection is replaced if the peer acknowledges nothing for two seconds. Otherwise TCP's
// retransmission backoff could stall it for many seconds after a partition has healed.
constexpr net::Liveness kLiveness{.idle = Duration::Millis(30'000),
                                  .unacknowledged = Duration::Millis(2'000)};

}  // namespace

EndpointLink::EndpointLink(const net::IoContext& io, net::Address address, const net::Tls* tls,
                           ConnectionOptions options, Callbacks callbacks)
    : io_(io),
      address_(std::move(address)),
      tls_(tls),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)) {}

void EndpointLink::ConnectTo(std::vector<net::Endpoint> addresses) {
  TM_ASSERT(is_idle());
  connecting_ = true;
  untried_ = std::move(addresses);
  std::reverse(untried_.begin(), untried_.end());
  TryNextAddress("");
}

void EndpointLink::TryNextAddress(const std::string& last_problem) {
  TM_ASSERT(connecting_);
  if (untried_.empty()) return End(last_problem);
  const net::Endpoint to = to_ = untried_.back();
  untried_.pop_back();
  const absl::StatusOr<int> fd = net::StartConnecting(to);
  if (!fd.ok()) return TryNextAddress(std::string(fd.status().message()));
  net::ConfigureSocket(*fd, kLiveness);
  std::unique_ptr<net::Transport> transport =
      tls_ == nullptr ? net::NewPlainTransport(*fd) : tls_->Connect(*fd, address_.host);
  connection_ = std::make_shared<EndpointConnection>(
      io_, *fd, net::NewConnectingTransport(*fd, std::move(transport)), options_,
      EndpointConnection::Callbacks{
          .on_ready =
              [this] {
                connecting_ = false;
                callbacks_.on_connected();
              },
          .on_line = callbacks_.on_line,
          .on_closed = [this, to](const std::string& reason) { OnClosed(to, reason); },
          .renew_token = [this] { return RenewToken(); }});
  GiveUpLater();
  connection_->Start();
}

void EndpointLink::GiveUpLater() {
  io_.loop->RunAfter(options_.connect_timeout,
                     [this, connection = std::weak_ptr<EndpointConnection>(connection_)] {
                       const auto attempt = connection.lock();
                       if (attempt == nullptr || attempt != connection_ || !connecting_) return;
                       attempt->Close("no answer");
                     });
}

bool EndpointLink::RenewToken() {
  if (!RereadAccessToken(options_.token_file, &options_.token)) return false;
  return has_new_token_ = true;
}

void EndpointLink::OnClosed(const net::Endpoint& to, const std::string& reason) {
  TM_ASSERT(connection_ != nullptr);
  const bool denied = connection_->denied();
  // Destroy the connection in a later task, because its methods are still on the stack.
  io_.loop->Post([connection = std::exchange(connection_, nullptr)] {});
  if (denied && connecting_ && RenewToken()) {
    untried_.push_back(to);
  } else if (denied || !connecting_) {
    return End(reason, denied);
  }
  TryNextAddress(reason);
}

void EndpointLink::End(const std::string& detail, bool denied) {
  connecting_ = false;
  untried_.clear();
  callbacks_.on_disconnected(detail, denied);
}

net::Endpoint EndpointLink::KeepToAddress() {
  TM_ASSERT(!is_idle());
  untried_.clear();
  return to_;
}

void EndpointLink::Disconnect() {
  if (connection_ == nullptr) return;
  connecting_ = false;
  connection_->Close("");
}

void EndpointLink::Send(const std::string& body) {
  if (connection_ == nullptr || connecting_) return;
  connection_->Append(body);
  if (std::exchange(flushes_soon_, true)) return;
  io_.loop->Post([this] {
    flushes_soon_ = false;
    if (connection_ == nullptr || connecting_) return;
    if (connection_->unsent_bytes() <= options_.max_unsent_bytes) return connection_->Flush();
    connection_->Close("it does not read its requests");
  });
}

}  // namespace tidemark::client
