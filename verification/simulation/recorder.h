// Receives everything that happens in a run, to write it down for people.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_RECORDER_H_
#define TIDEMARK_VERIFICATION_SIMULATION_RECORDER_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/server/events.h"
#include "node/server/peer_messages.h"
#include "protocol/requests.h"

namespace tidemark::simulation {

struct NodeState {
  uint64_t term = 0;
  bool is_leader = false;
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  bool operator==(const NodeState&) const = default;
};

class Recorder {
 public:
  virtual ~Recorder() = default;
  // In these two, `node` may also be a replica (replica_counters.h).
  virtual void OnRequest(int64_t now_us, int node, const protocol::ClientRequest& request) = 0;
  virtual void OnReply(int64_t now_us, int node, const protocol::Reply& reply) = 0;
  // A message between nodes is on its way, under a number that no other message on its way has.
  virtual void OnMessageSent(int64_t now_us, uint32_t message_id) = 0;
  virtual void OnMessageDelivered(int64_t now_us, uint32_t message_id,
                                  const server::PeerMessage& message) = 0;
  virtual void OnMessageLost(int64_t now_us, const server::PeerMessage& message) = 0;
  // A node has made a step. Its state may be the same as before.
  virtual void OnStep(int64_t now_us, int node, const NodeState& state) = 0;
  virtual void OnNodeEvent(int64_t now_us, int node, const server::Event& event) = 0;
  // A fault begins or ends. `directive` describes it in the notation of transcripts; it may be
  // empty.
  virtual void OnFaultEvent(int64_t now_us, const std::string& text,
                            const std::string& directive) = 0;
  // After each OnFaultEvent: the links that are cut, from and to, in order.
  virtual void OnCutLinks(const std::vector<std::pair<int, int>>& links) = 0;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_RECORDER_H_
