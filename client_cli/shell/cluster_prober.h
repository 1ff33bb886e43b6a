// Asks all endpoints concurrently for their status and member list, and optionally sends one more
// request.
//
// A hung node and a distant node look alike at first. So connecting (with TLS and authentication),
// the status and the request each have their own timeout.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_CLUSTER_PROBER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_CLUSTER_PROBER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/attempts.h"
#include "client_cli/cluster_control.h"
#include "client_cli/output/health.h"
#include "client_cli/waiting_caller.h"
#include "common/base/time.h"

namespace tidemark::cli {

// The timeout for a connected node's status reply. It allows two round trips of one second, because
// a tunnel may accept the connection before it has connected to the node.
inline constexpr Duration kStatusTimeout = Duration::Millis(2'500);

// The replies from all endpoints.
struct Round {
  std::vector<Probe> probes;
  std::vector<client::AttemptsResult> answers;  // each endpoint's result for the extra request
  bool reached = false;                         // whether any endpoint was reached
  bool interrupted = false;
};

class RollCall {
 public:
  // `request` is an extra request for each endpoint, or empty. If set, `timeout` replaces the
  // per-step timeouts. The pointers must outlive this object.
  RollCall(WaitingCaller* caller, ClusterControl* cluster, std::string request,
           std::optional<Duration> timeout);

  // Adds endpoints for the members that have none.
  void ReachMembers();
  // Waits for the replies and returns them. Call this once.
  Round Finish();

 private:
  struct Questions {
    Time asked_at;
    uint64_t status = 0;
    uint64_t members = 0;
    uint64_t request = 0;
    bool has_probe = false;  // whether `status` and `members` have been awaited
  };

  void AskNewEndpoints();
  // Collects status and member replies until `limit`, and leaves unanswered calls running.
  void CollectProbes(Time limit);
  void TakeProbe(size_t endpoint);
  WaitingCaller::Limit LimitOf(size_t endpoint, Duration patience) const;
  client::AttemptsResult Await(uint64_t call, const WaitingCaller::Limit& limit);

  WaitingCaller* const caller_;
  ClusterControl* const cluster_;
  const std::string request_;
  const std::optional<Duration> timeout_;
  const Time begun_at_;
  std::vector<Questions> asked_;
  Round round_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_CLUSTER_PROBER_H_
