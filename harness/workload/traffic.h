// Says what the messages between the nodes show about the way that a request took.
#ifndef TIDEMARK_HARNESS_WORKLOAD_TRAFFIC_H_
#define TIDEMARK_HARNESS_WORKLOAD_TRAFFIC_H_

#include <map>
#include <span>
#include <string>
#include <vector>

#include "harness/workload/trial.h"

namespace tidemark::workload {

// Returns whether the `reason` of the reply says that the read was redirected.
bool ReasonIsRedirect(const Call& read);
// Returns whether `served_by` or `reason` says that the node which was asked has passed the read
// on.
bool ClaimsRedirect(const Call& read);

// A read that is neither shown nor ruled out to be redirected may have gone either way, because a
// node need not put keys into its messages as text.
class Traffic {
 public:
  // `result` must outlive this object.
  explicit Traffic(const Result& result);
  ~Traffic();

  // Returns whether another node has replied, or the reply claims a redirect and PassedKeyOn.
  bool ShowsRedirect(const Call& read) const;
  // Returns whether the node that was asked has replied, and either heard from no other node or
  // reached none during the call.
  bool RulesOutRedirect(const Call& read) const;
  // Returns whether the node that was asked sent another node a message about a read of the key.
  bool PassedKeyOn(const Call& read) const;
  // These return whether the trace shows that no message of the node arrived at another node or a
  // service during the call, and that none of theirs arrived at the node.
  bool ReachedNobody(const std::string& node, const Call& call) const;
  bool HeardNobody(const std::string& node, const Call& call) const;

 private:
  // By node, in the order of arrival.
  using Messages = std::map<std::string, std::vector<const Trace::Message*>>;

  static std::span<const Trace::Message* const> During(const Messages& messages,
                                                       const std::string& node, const Call& call);

  Messages from_;
  Messages to_;
  Time complete_from_;  // the trace has forgotten earlier messages
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRAFFIC_H_
