// What a node sends to one peer, queued as node/net/peers/outgoing_connection.cc does it.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_

#include <array>
#include <cstdint>
#include <functional>

#include "node/net/peers/links/waiting_frames.h"
#include "node/server/peer_messages.h"
#include "verification/simulation/machines/bandwidth.h"
#include "verification/simulation/steady/wire.h"

namespace tidemark::simulation::steady {

class PeerConnection {
 public:
  using DeliverCallback = std::function<void(server::PeerMessage&&)>;

  PeerConnection(Wire* wire, DeliverCallback deliver);
  PeerConnection(const PeerConnection&) = delete;
  PeerConnection& operator=(const PeerConnection&) = delete;

  void Send(server::PeerMessage&& message);

 private:
  struct Frame {
    LinkLoad load;
    server::PeerMessage message;
  };

  Stream* StreamOf(Channel channel) const { return streams_[static_cast<size_t>(channel)]; }
  void SendNow(LinkLoad load, server::PeerMessage&& message);
  void SendWaiting();

  const DeliverCallback deliver_;
  const bool is_rate_limited_;
  std::array<Stream*, kChannelCount> streams_{};
  net::WaitingFrames<Frame> waiting_frames_{size_t{64} << 20};
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_
