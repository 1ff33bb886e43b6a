// Asks all endpoints at once for their status, the members, and perhaps one thing more.
//
// A node that hangs and one that is far away look alike at first. So each step has its own time:
// the connection, with TLS and an access token, the status, and the request.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_ROLL_CALL_H_
#define TIDEMARK_CLIENT_CLI_SHELL_ROLL_CALL_H_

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

// The longest wait for the status of a node to which there is a connection. It is enough for two
// round trips of a second, because a tunnel accepts a connection before it has made its own.
inline constexpr Duration kStatusTimeout = Duration::Millis(2'500);

// What all endpoints have answered.
struct Round {
  std::vector<Probe> probes;
  std::vector<client::AttemptsResult> answers;  // of each probe, to the request
  bool reached = false;                         // one at least
  bool interrupted = false;
};

class RollCall {
 public:
  // `request` may be empty. A `timeout` replaces the times of all steps. The pointers must outlive
  // this object.
  RollCall(WaitingCaller* caller, ClusterControl* cluster, std::string request,
           std::optional<Duration> timeout);

  // Adds endpoints for the members that have none.
  void ReachMembers();
  // To be called once.
  Round Finish();

 private:
  struct Questions {
    Time asked_at;
    uint64_t status = 0;
    uint64_t members = 0;
    uint64_t request = 0;
    bool has_probe = false;  // the first two have been awaited
  };

  void AskNewEndpoints();
  // Does not wait beyond `limit`, and leaves the questions open that are not answered by then.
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

#endif  // TIDEMARK_CLIENT_CLI_SHELL_ROLL_CALL_H_
