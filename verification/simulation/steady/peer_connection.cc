#include "verification/simulation/steady/peer_connection.h"

#include <optional>
#include <utility>

#include "verification/simulation/message_kind.h"

namespace tidemark::simulation::steady {
namespace {

// The number of bytes that are already buffered ahead of a new message on a busy connection. This
// models two buffers: the kernel's socket buffer, which accepts more data once it is half empty,
// and the process's write buffer, which is kept full.
constexpr auto kAcceptedBytes =
    static_cast<int64_t>(net::kAheadInSystem / 2 + net::kAheadInProcess);

}  // namespace

PeerConnection::PeerConnection(Wire* wire, Deliver deliver)
    : deliver_(std::move(deliver)), is_limited_(wire->is_limited()) {
  for (Stream*& stream : streams_) stream = wire->NewStream();
  StreamOf(Lane::kRest)->on_sent = [this] { SendWaiting(); };
}

void PeerConnection::Send(server::PeerMessage&& message) {
  if (!is_limited_) return SendNow({}, std::move(message));
  const Load load = LoadOf(message);
  if (load.lane != Lane::kRest) return SendNow(load, std::move(message));
  const std::optional<net::ExchangeId> id = net::ExchangeOf(message.body);
  if (id && waiting_.Contains(*id)) return;
  if (waiting_.Add(id, static_cast<size_t>(load.bytes), {load, std::move(message)})) SendWaiting();
}

void PeerConnection::SendNow(Load load, server::PeerMessage&& message) {
  const char* const kind = NameOf(KindOf(message));
  StreamOf(load.lane)->Send(
      kind, load.bytes, [this, sent = std::move(message)]() mutable { deliver_(std::move(sent)); });
}

void PeerConnection::SendWaiting() {
  while (!waiting_.empty() && StreamOf(Lane::kRest)->unsent() < kAcceptedBytes) {
    Frame frame = waiting_.TakeNext();
    SendNow(frame.load, std::move(frame.message));
  }
}

}  // namespace tidemark::simulation::steady
