// Probe writes, with which the harness finds the leader of any implementation from the outside.
#ifndef TIDEMARK_HARNESS_WORKLOAD_PROBES_H_
#define TIDEMARK_HARNESS_WORKLOAD_PROBES_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "harness/workload/trial.h"

namespace tidemark::workload {

// Returns the values of the probe writes that occur in `text`. See Probes::NextProbeValue.
std::vector<std::string> FindProbeValues(std::string_view text);

// Sends probe writes to find the leader. Each uses a new client and key, so it does not affect
// other requests.
class Probes {
 public:
  // Probe keys are derived from the key of the sample write `write_template`. Probe keys and values
  // are numbers if the sample's are, and otherwise strings.
  Probes(Trial* trial, Request write_template);

  // Returns how long to wait for a reply: one second, or more if the nodes have been slow.
  Duration reply_timeout() const { return reply_timeout_; }
  // Returns whether a probe write in the ryw workload was acknowledged without a commit_index. The
  // nodes then presumably return one only to clients that send a session token.
  bool needs_tokens() const { return needs_tokens_; }

  bool IsProbeClient(const std::string& client) const { return client_names_.contains(client); }

  // Returns the next probe write's value, by which it can be recognized in messages between nodes.
  std::string NextProbeValue() const;
  // Returns the values of the probe writes that were acknowledged, oldest first.
  std::vector<std::string> AcknowledgedValues() const;
  // Returns when FindLeader last began to trace a probe write through the network.
  Time last_search_at() const { return last_search_at_; }
  // Sends a probe write to `node`, without waiting for the reply.
  const Call& SendWrite(const std::string& node);
  // Sends probe writes until a node in `group` acknowledges one, and returns the leader's name; ""
  // if none is found within `limit`.
  std::string AwaitLeader(const std::vector<std::string>& group, Duration limit);

 private:
  const Call* AwaitAcknowledgement(const std::vector<std::string>& group, Time deadline);
  std::string FindLeader(const std::string& acknowledging_node,
                         const std::vector<std::string>& group, Time deadline);

  Trial& trial_;
  const Request write_template_;
  std::set<std::string> client_names_;
  int64_t write_count_ = 0;
  Duration reply_timeout_ = Duration::Millis(1000);
  bool needs_tokens_ = false;
  Time last_search_at_;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_PROBES_H_
