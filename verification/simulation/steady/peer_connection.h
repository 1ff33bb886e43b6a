// What a node sends to one peer, queued as node/net/peers/outgoing_connection.cc does it.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <tuple>

#include "node/server/peer_messages.h"
#include "verification/simulation/machines/bandwidth.h"
#include "verification/simulation/steady/wire.h"

namespace tidemark::simulation::steady {

class PeerConnection {
 public:
  using Deliver = std::function<void(server::PeerMessage&&)>;

  PeerConnection(Wire* wire, Deliver deliver);
  PeerConnection(const PeerConnection&) = delete;
  PeerConnection& operator=(const PeerConnection&) = delete;

  void Send(server::PeerMessage&& message);

 private:
  // Whether it is an answer, and the number of the question.
  using Exchange = std::tuple<bool, uint64_t>;
  struct Waiting {
    Exchange exchange;
    Load load;
    server::PeerMessage message;
  };

  Stream* StreamOf(Lane lane) const { return streams_[static_cast<size_t>(lane)]; }
  void SendNow(Load load, server::PeerMessage&& message);
  void SendWaiting();

  const Deliver deliver_;
  const bool is_limited_;
  std::array<Stream*, kLanes> streams_{};
  // The questions and answers that wait for a full connection. Short ones overtake long ones.
  std::deque<Waiting> short_;
  std::deque<Waiting> long_;
  std::set<Exchange> waiting_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_PEER_CONNECTION_H_
