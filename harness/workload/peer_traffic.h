// Infers from the messages between nodes which route a request took.
#ifndef TIDEMARK_HARNESS_WORKLOAD_PEER_TRAFFIC_H_
#define TIDEMARK_HARNESS_WORKLOAD_PEER_TRAFFIC_H_

#include <map>
#include <span>
#include <string>
#include <vector>

#include "harness/workload/trial.h"

namespace tidemark::workload {

// Returns whether the `reason` of the reply says that the read was redirected.
bool ReasonIsRedirect(const Call& read);
// Returns whether the reply's `served_by` or `reason` claims that the read was forwarded to another
// node.
bool ClaimsRedirect(const Call& read);

// Checks whether a read was really redirected to another node, using the recorded messages. The
// result may be inconclusive, because nodes need not send keys as plain text.
class PeerTraffic {
 public:
  // `result` must outlive this object.
  explicit PeerTraffic(const TrialResult& result);
  ~PeerTraffic();

  // Returns whether another node sent the reply, or the reply claims a redirect that the messages
  // confirm.
  bool ShowsRedirect(const Call& read) const;
  // Returns whether the messages prove that the read was not forwarded. That is so if the contacted
  // node replied itself, and no peer messages got through in one direction during the call.
  bool RulesOutRedirect(const Call& read) const;
  // Returns whether the node that was asked sent a peer a message that contains the key and the
  // word "read" during the call.
  bool ForwardedKey(const Call& read) const;
  // ReachedNoPeer returns whether the trace shows that no message from `node` reached another node
  // or service during the call. ReceivedFromNoPeer checks the opposite direction.
  bool ReachedNoPeer(const std::string& node, const Call& call) const;
  bool ReceivedFromNoPeer(const std::string& node, const Call& call) const;

 private:
  // Each node's messages, in order of arrival.
  using MessagesByNode = std::map<std::string, std::vector<const Trace::Message*>>;

  static std::span<const Trace::Message* const> MessagesDuring(const MessagesByNode& messages,
                                                               const std::string& node,
                                                               const Call& call);

  MessagesByNode messages_by_sender_;
  MessagesByNode messages_by_receiver_;
  Time trace_complete_since_;  // the trace has dropped the messages before this time
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_PEER_TRAFFIC_H_
