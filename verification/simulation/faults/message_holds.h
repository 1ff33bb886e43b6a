// What a directed fault does to messages: some are held until they are released, some are lost.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_

#include <array>
#include <cstdint>
#include <vector>

#include "node/server/peer_messages.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {

class Holds {
 public:
  // Holds messages of `kinds` from one node to some others, or from those to the one.
  struct Rule {
    int target = 0;
    std::array<bool, kMaxNodes> others{};
    bool from_target = true;
    uint32_t kinds = 0;   // MessageGroup
    bool copies = false;  // the message is also delivered in time
  };
  struct Held {
    bool from_target = true;  // the direction of the rule that holds it
    int to = 0;
    server::PeerMessage message;
  };

  Holds() { may_campaign_.fill(true); }

  // Returns false if `message` must not be delivered now. It may be held for later.
  bool Pass(int from, int to, server::PeerMessage* message);

  // Replaces the rule for the same direction.
  void Hold(const Rule& rule);
  // Ends the rule for this direction. Returns the messages that it held, in the order of sending.
  std::vector<Held> Release(bool from_target);

  // Loses all messages from `from` to `to`, until Reconnect is called.
  void Bar(int from, int to) { barred_[from][to] = true; }
  void Reconnect() { barred_ = {}; }
  // Requests for votes are lost unless they come from one of these nodes.
  void set_may_campaign(const std::array<bool, kMaxNodes>& may_campaign) {
    may_campaign_ = may_campaign;
  }
  size_t held() const { return held_.size(); }

 private:
  bool Holding(const Rule& rule, int from, int to, uint32_t kind) const;

  std::vector<Rule> rules_;  // at most one for each direction
  std::vector<Held> held_;
  std::array<std::array<bool, kMaxNodes>, kMaxNodes> barred_{};
  std::array<bool, kMaxNodes> may_campaign_{};
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_
