// Tells the user what a node is waiting for when a call takes more than a second.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_SLOW_CALL_REPORTER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_SLOW_CALL_REPORTER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "client/core.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/printer.h"
#include "client_cli/session/options.h"

namespace tidemark::cli {

class SlowCallReporter {
 public:
  SlowCallReporter(const ShellOptions& options, const NodeImplementation& node_implementation,
                   WaitingCaller* caller, ClusterControl* cluster, const Printer& out)
      : options_(options),
        node_implementation_(node_implementation),
        caller_(caller),
        cluster_(cluster),
        out_(out) {}

  // Prints why the endpoints are slow. With `may_be_third_party` (possibly non-Tidemark nodes),
  // does not query their status.
  void ExplainDelay(const std::vector<size_t>& endpoints, bool may_be_third_party) const;

 private:
  // Describes what a node is waiting for, given the result of a `status` request.
  std::string DescribeWaitReason(const client::AttemptsResult& attempts) const;

  const ShellOptions& options_;
  const NodeImplementation& node_implementation_;
  WaitingCaller* const caller_;
  ClusterControl* const cluster_;
  const Printer& out_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_SLOW_CALL_REPORTER_H_
