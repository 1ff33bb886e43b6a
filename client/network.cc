#include "client/network.h"

#include "absl/status/status.h"
#include "common/net/address.h"
#include "common/text/trimmed.h"

namespace tidemark::client {
namespace {

absl::StatusOr<std::unique_ptr<net::Tls>> LoadTls(const std::optional<Tls>& files) {
  if (!files) return std::unique_ptr<net::Tls>();
  if (files->certificate.empty() != files->key.empty()) {
    return absl::InvalidArgumentError(
        "a client's certificate and its key can be used only together: name both files, or none");
  }
  return net::Tls::Load({files->certificate, files->key, files->ca, files->key_password_file});
}

EndpointLink::Callbacks CallbacksFor(size_t endpoint, const std::function<void(Event)>& on_event) {
  return {.on_connected = [on_event, endpoint] { on_event(Connected{endpoint}); },
          .on_disconnected =
              [on_event, endpoint](const std::string& detail, bool denied) {
                on_event(Disconnected{endpoint, detail, denied});
              },
          .on_line =
              [on_event, endpoint](std::string_view line) {
                on_event(LineReceived{endpoint, std::string(line)});
              }};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Network>> Network::Create(
    const net::IoContext& io, const Options& options, const std::function<void(Event)>& on_event) {
  if (options.endpoints.empty()) return absl::InvalidArgumentError("no endpoint is given");
  absl::StatusOr<std::unique_ptr<net::Tls>> tls = LoadTls(options.tls);
  if (!tls.ok()) return tls.status();
  std::unique_ptr<Network> network(new Network(*std::move(tls)));
  for (const std::string& endpoint : options.endpoints) {
    // People write a space behind the comma in a list of them.
    absl::StatusOr<net::Address> address = net::ParseAddress(Trimmed(endpoint), net::kClientPort);
    if (!address.ok()) return address.status();
    network->links_.push_back(
        std::make_unique<EndpointLink>(io, *std::move(address), network->tls_.get(),
                                       ConnectionOptions{options.token, options.max_reply_bytes},
                                       CallbacksFor(network->links_.size(), on_event)));
  }
  return network;
}

}  // namespace tidemark::client
