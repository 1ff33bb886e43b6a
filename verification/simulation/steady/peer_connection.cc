#include "verification/simulation/steady/peer_connection.h"

#include <optional>
#include <utility>

#include "verification/simulation/message_kind.h"

namespace tidemark::simulation::steady {
namespace {

// The number of bytes that are already buffered ahead of a new message on a busy connection. This
// models two buffers: the kernel's socket buffer, which accepts more data once it is half empty,
// and the process's write buffer, which is kept full.
constexpr auto kMaxBufferedBytes =
    static_cast<int64_t>(net::kMaxSocketBufferBytes / 2 + net::kMaxWriteBufferBytes);

}  // namespace

PeerConnection::PeerConnection(Wire* wire, DeliverCallback deliver)
    : deliver_(std::move(deliver)), is_rate_limited_(wire->is_rate_limited()) {
  for (Stream*& stream : streams_) stream = wire->NewStream();
  StreamOf(Channel::kGeneral)->on_sent = [this] { SendWaiting(); };
}

void PeerConnection::Send(server::PeerMessage&& message) {
  if (!is_rate_limited_) return SendNow({}, std::move(message));
  const LinkLoad load = LinkLoadOf(message);
  if (load.channel != Channel::kGeneral) return SendNow(load, std::move(message));
  const std::optional<net::ForwardId> id = net::ForwardIdOf(message.body);
  if (id && waiting_frames_.Contains(*id)) return;
  if (waiting_frames_.Add(id, static_cast<size_t>(load.bytes), {load, std::move(message)})) {
    SendWaiting();
  }
}

void PeerConnection::SendNow(LinkLoad load, server::PeerMessage&& message) {
  const char* const kind = NameOf(KindOf(message));
  StreamOf(load.channel)->Send(kind, load.bytes, [this, sent = std::move(message)]() mutable {
    deliver_(std::move(sent));
  });
}

void PeerConnection::SendWaiting() {
  while (!waiting_frames_.empty() &&
         StreamOf(Channel::kGeneral)->unsent_bytes() < kMaxBufferedBytes) {
    Frame frame = waiting_frames_.TakeNext();
    SendNow(frame.load, std::move(frame.message));
  }
}

}  // namespace tidemark::simulation::steady
