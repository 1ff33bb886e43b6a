// What the shell knows about its cluster without asking the nodes, and what it can do to the nodes.
#ifndef TIDEMARK_CLIENT_CLI_CLUSTER_CONTROL_H_
#define TIDEMARK_CLIENT_CLI_CLUSTER_CONTROL_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/describe.h"
#include "common/base/time.h"

namespace tidemark::cli {

// This class is for a cluster that the client has not started and therefore cannot change.
class ClusterControl {
 public:
  explicit ClusterControl(client::EndpointWords words) : words_(std::move(words)) {}
  virtual ~ClusterControl() = default;

  // The nodes' names, and the texts that describe nodes that cannot be reached.
  const client::EndpointWords& words() const { return words_; }
  const std::vector<std::string>& nodes() const { return words_.names; }
  // The node at `endpoint` has told its name, which it may have been too late to do at the start of
  // the session. Does nothing if another endpoint has that name: both lead to the same node.
  // The next number adds an endpoint, which may happen during any call.
  void SetName(size_t endpoint, const std::string& name);
  // The endpoint with which the session begins.
  size_t first() const { return first_; }
  void set_first(size_t endpoint) { first_ = endpoint; }
  // Returns false if the node is known not to run.
  virtual bool Runs(const std::string& /*node*/) const { return true; }
  // Whether `hold` keeps entries from the node.
  virtual bool IsHeld(const std::string& /*node*/) const { return false; }

  // Return what else to tell the user about the result; may be empty. Errors: Unimplemented if the
  // client has not started the cluster; others say why the command failed.
  virtual absl::StatusOr<std::string> Kill(const std::string& node);
  virtual absl::StatusOr<std::string> Restart(const std::string& node, bool wipe);
  virtual absl::Status Partition(const std::vector<std::vector<std::string>>& groups);
  virtual absl::Status Lag(const std::string& node, Duration lag);
  virtual absl::Status Hold(const std::string& node, bool until_read);
  virtual absl::Status Heal();
  // Starts a node that is to join the cluster, if it is one of the client's own nodes and is new.
  // nodes() has it from then on, even if it does not start.
  virtual absl::Status StartNew(const std::string& /*node*/) { return absl::OkStatus(); }

  // The user has typed this command.
  virtual void Type(std::string_view /*command*/) {}
  // Writes a transcript of this session, from its beginning to its end, to a new file.
  virtual absl::Status Record(const std::string& path);
  // Draws the session so far as a page for a browser.
  virtual absl::Status Draw(const std::string& path);

  // The cluster has accepted this change.
  virtual void MembersChange(const client::ChangeMember& /*change*/) {}

  // The nodes that were wiped, and have not been seen to count in majorities since.
  virtual std::vector<std::string> wiped() const { return {}; }
  // That was seen of `node` now.
  virtual void CountsAgain(const std::string& /*node*/) {}

  // Returns the partition, for example "n1 | n2 n3"; empty if there is none.
  virtual std::string partition() const { return ""; }
  // Returns the holds and lags, for example "n2 is held; n3 lags by 200 ms"; empty if there are
  // none.
  virtual std::string HoldsAndLags() const { return ""; }
  // Returns what may keep the nodes from answering: "; n2 is not running; partition n1 | n2 n3".
  virtual std::string WhatIsWrong() const { return ""; }
  // Returns the advice that would bring back a leader, for example "`heal` ends the partition";
  // empty if the client knows none.
  virtual std::string RecoveryHint() const { return ""; }
  // Returns true if nothing can bring back a leader. Remedy then explains why.
  virtual bool IsLost() const { return false; }
  // Returns the nodes that have ended or were cut off since the last call, one line each.
  virtual std::vector<std::string> TakeNodeEvents() { return {}; }
  // Starts the nodes that have ended again, and names them in one line. Empty if there are none.
  virtual std::string ReviveNodes() { return ""; }
  // Returns what the nodes have left unanswered since the last Type, for example "the request
  // `open`". Empty if there is nothing, or if the nodes have shown that they are Tidemark's.
  virtual std::string UnansweredRequests() const { return ""; }

 protected:
  void AddNode(const std::string& node) { words_.names.push_back(node); }

 private:
  client::EndpointWords words_;
  size_t first_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CLUSTER_CONTROL_H_
