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

// Returns the values of the probe writes that occur in `text`. These values are called marks (see
// Probes::NextMark).
std::vector<std::string> MarksIn(std::string_view text);

// Sends probe writes to find the leader. Each uses a new client and key, so it does not affect
// other requests.
class Probes {
 public:
  // Probe keys are derived from the key of the sample write `model`. Probe keys and values are
  // numbers if the sample's are, and otherwise strings.
  Probes(Trial* trial, Request model);

  // Returns how long to wait for a reply: one second, or more if the nodes have been slow.
  Duration timeout() const { return timeout_; }
  // Returns whether a probe write in the ryw workload was acknowledged without a commit_index. The
  // nodes then presumably return one only to clients that send a session token.
  bool needs_tokens() const { return needs_tokens_; }

  bool Owns(const std::string& client) const { return clients_.contains(client); }

  // Returns the next probe write's value, by which it can be recognized in messages between nodes.
  std::string NextMark() const;
  // Returns the values of the probe writes that were acknowledged, oldest first.
  std::vector<std::string> AcknowledgedMarks() const;
  // Returns when FindLeader last began to trace a probe write through the network.
  Time last_search() const { return last_search_; }
  // Sends a probe write to `node`, without waiting for the reply.
  const Call& Write(const std::string& node);
  // Sends probe writes until a node in `group` acknowledges one, and returns the leader's name; ""
  // if none is found within `limit`.
  std::string AwaitLeader(const std::vector<std::string>& group, Duration limit);

 private:
  const Call* AwaitAcknowledgement(const std::vector<std::string>& group, Time end);
  std::string FindLeader(const std::string& writer, const std::vector<std::string>& group,
                         Time end);

  Trial& trial_;
  const Request model_;
  std::set<std::string> clients_;
  int64_t count_ = 0;
  Duration timeout_ = Duration::Millis(1000);
  bool needs_tokens_ = false;
  Time last_search_;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_PROBES_H_
