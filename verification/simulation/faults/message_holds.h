// What a directed fault does to messages: some are held until they are released, some are lost.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_

#include <array>
#include <cstdint>
#include <vector>

#include "node/server/peer_messages.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {

class MessageHolds {
 public:
  // Holds messages of `message_groups` from one node to some others, or from those to the one.
  struct Rule {
    int target = 0;
    std::array<bool, kMaxNodes> is_peer_affected{};
    bool from_target = true;
    uint32_t message_groups = 0;  // MessageGroup
    bool also_delivers = false;   // the message is also delivered in time
  };
  struct HeldMessage {
    bool from_target = true;  // the direction of the rule that holds it
    int to = 0;
    server::PeerMessage message;
  };

  MessageHolds() { may_campaign_.fill(true); }

  // Returns false if `message` must not be delivered now. It may be held for later.
  bool AdmitOrHold(int from, int to, server::PeerMessage* message);

  // Replaces the rule for the same direction.
  void SetRule(const Rule& rule);
  // Ends the rule for this direction. Returns the messages that it held, in the order of sending.
  std::vector<HeldMessage> Release(bool from_target);

  // Loses all messages from `from` to `to`, until UnblockAll is called.
  void BlockLink(int from, int to) { is_link_blocked_[from][to] = true; }
  void UnblockAll() { is_link_blocked_ = {}; }
  // Requests for votes are lost unless they come from one of these nodes.
  void set_may_campaign(const std::array<bool, kMaxNodes>& may_campaign) {
    may_campaign_ = may_campaign;
  }
  size_t held_count() const { return held_messages_.size(); }

 private:
  bool RuleMatches(const Rule& rule, int from, int to, uint32_t group) const;

  std::vector<Rule> rules_;  // at most one for each direction
  std::vector<HeldMessage> held_messages_;
  std::array<std::array<bool, kMaxNodes>, kMaxNodes> is_link_blocked_{};
  std::array<bool, kMaxNodes> may_campaign_{};
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_MESSAGE_HOLDS_H_
