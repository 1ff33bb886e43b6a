// Asks all endpoints concurrently for their status and member list, and optionally sends one more
// request.
//
// A hung node and a distant node look alike at first. So connecting (with TLS and authentication),
// the status and the request each have their own timeout.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_PROBER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_PROBER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/attempts.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/health.h"
#include "common/base/time.h"

namespace tidemark::cli {

// The timeout for a connected node's status reply. It allows two round trips of one second, because
// a tunnel may accept the connection before it has connected to the node.
inline constexpr Duration kStatusTimeout = Duration::Millis(2'500);

// The replies from all endpoints.
struct ClusterProbeResult {
  std::vector<HealthProbe> probes;
  std::vector<client::AttemptsResult> extra_request_results;  // by endpoint
  bool was_any_reached = false;
  bool was_interrupted = false;
};

class ClusterProber {
 public:
  // `extra_request` is an extra request for each endpoint, or empty. If set, `overall_timeout`
  // replaces the per-step timeouts. The pointers must outlive this object.
  ClusterProber(WaitingCaller* caller, ClusterControl* cluster, std::string extra_request,
                std::optional<Duration> overall_timeout);

  // Adds endpoints for the members that have none.
  void AddMemberEndpoints();
  // Waits for the replies and returns them. Call this once.
  ClusterProbeResult Finish();

 private:
  struct EndpointCalls {
    Time started_at;
    uint64_t status_call_id = 0;
    uint64_t members_call_id = 0;
    uint64_t extra_call_id = 0;
    bool has_probe = false;  // whether `status_call_id` and `members_call_id` have been awaited
  };

  void QueryNewEndpoints();
  // Collects status and member replies until `deadline`, and leaves unanswered calls running.
  void CollectProbes(Time deadline);
  void AwaitProbe(size_t endpoint);
  WaitingCaller::DeadlineFunction MakeDeadline(size_t endpoint, Duration step_timeout) const;
  client::AttemptsResult AwaitCall(uint64_t call_id,
                                   const WaitingCaller::DeadlineFunction& get_deadline);

  WaitingCaller* const caller_;
  ClusterControl* const cluster_;
  const std::string extra_request_;
  const std::optional<Duration> overall_timeout_;
  const Time started_at_;
  std::vector<EndpointCalls> calls_by_endpoint_;
  ClusterProbeResult result_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_PROBER_H_
