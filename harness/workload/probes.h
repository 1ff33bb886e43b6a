// Writes of the harness's own, with which it finds the leader of any node from outside.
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

// Each probe has a client and a key of its own, so it says nothing about any other request.
class Probes {
 public:
  // Keys and values get the types of those in `model`, and the keys come after its key.
  Probes(Trial* trial, Request model);

  // How long a reply may take: a second, or more if the nodes have been slow.
  Duration timeout() const { return timeout_; }
  // Whether the nodes tell an index only to clients that send a session token.
  bool needs_tokens() const { return needs_tokens_; }

  bool Owns(const std::string& client) const { return clients_.contains(client); }

  // Returns the text by which the next write can be recognized in a message between nodes.
  std::string NextMark() const;
  // Returns the values of the probe writes that were acknowledged, oldest first.
  std::vector<std::string> AcknowledgedMarks() const;
  // The time at which the last search for the leader began.
  Time last_search() const { return last_search_; }
  // Does not wait for the reply.
  const Call& Write(const std::string& node);
  // Writes until a node of the group acknowledges, and returns the one that leads. Returns an empty
  // name if none does within `limit`.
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
