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
      host_address_(std::move(address)),
      tls_(tls),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)) {}

void EndpointLink::ConnectTo(std::vector<net::Endpoint> addresses) {
  TM_ASSERT(is_idle());
  is_connecting_ = true;
  untried_addresses_ = std::move(addresses);
  std::ranges::reverse(untried_addresses_);
  TryNextAddress("");
}

void EndpointLink::TryNextAddress(const std::string& last_error) {
  TM_ASSERT(is_connecting_);
  if (untried_addresses_.empty()) return ReportDisconnected(last_error);
  const net::Endpoint peer_address = current_address_ = untried_addresses_.back();
  untried_addresses_.pop_back();
  const absl::StatusOr<int> fd = net::StartConnecting(peer_address);
  if (!fd.ok()) return TryNextAddress(std::string(fd.status().message()));
  net::ConfigureSocket(*fd, kLiveness);
  std::unique_ptr<net::Transport> transport =
      tls_ == nullptr ? net::NewPlainTransport(*fd) : tls_->Connect(*fd, host_address_.host);
  connection_ = std::make_shared<EndpointConnection>(
      io_, *fd, net::NewConnectingTransport(*fd, std::move(transport)), options_,
      EndpointConnection::Callbacks{
          .on_ready =
              [this] {
                is_connecting_ = false;
                callbacks_.on_connected();
              },
          .on_line = callbacks_.on_line,
          .on_closed =
              [this, peer_address](const std::string& reason) { OnClosed(peer_address, reason); },
          .renew_token = [this] { return RenewToken(); }});
  ScheduleConnectTimeout();
  connection_->Start();
}

void EndpointLink::ScheduleConnectTimeout() {
  io_.loop->RunAfter(options_.connect_timeout,
                     [this, connection = std::weak_ptr<EndpointConnection>(connection_)] {
                       const auto attempt = connection.lock();
                       if (attempt == nullptr || attempt != connection_ || !is_connecting_) return;
                       attempt->Close("no answer");
                     });
}

bool EndpointLink::RenewToken() {
  if (!RereadAccessToken(options_.token_file, &options_.token)) return false;
  return has_new_token_ = true;
}

void EndpointLink::OnClosed(const net::Endpoint& peer_address, const std::string& reason) {
  TM_ASSERT(connection_ != nullptr);
  const bool is_access_denied = connection_->was_denied();
  // Destroy the connection in a later task, because its methods are still on the stack.
  io_.loop->Post([connection = std::exchange(connection_, nullptr)] {});
  if (is_access_denied && is_connecting_ && RenewToken()) {
    untried_addresses_.push_back(peer_address);
  } else if (is_access_denied || !is_connecting_) {
    return ReportDisconnected(reason, is_access_denied);
  }
  TryNextAddress(reason);
}

void EndpointLink::ReportDisconnected(const std::string& detail, bool is_access_denied) {
  is_connecting_ = false;
  untried_addresses_.clear();
  callbacks_.on_disconnected(detail, is_access_denied);
}

net::Endpoint EndpointLink::PinCurrentAddress() {
  TM_ASSERT(!is_idle());
  untried_addresses_.clear();
  return current_address_;
}

void EndpointLink::Disconnect() {
  if (connection_ == nullptr) return;
  is_connecting_ = false;
  connection_->Close("");
}

void EndpointLink::Send(const std::string& body, bool is_compact) {
  if (connection_ == nullptr || is_connecting_) return;
  connection_->BufferRequest(body, is_compact);
  if (std::exchange(is_flush_scheduled_, true)) return;
  io_.loop->Post([this] {
    is_flush_scheduled_ = false;
    if (connection_ == nullptr || is_connecting_) return;
    if (connection_->unsent_bytes() <= options_.max_unsent_bytes) return connection_->Flush();
    connection_->Close("it does not read its requests");
  });
}

}  // namespace tidemark::client
