// Looks for requests that get no reply. Silence is legal during a partition or an election, and a
// slow machine is silent for a while too. So a request counts as dropped only if no message was
// lost, no election began, and a retry is also unanswered.
#ifndef TIDEMARK_HARNESS_RUN_DROPPED_REQUESTS_H_
#define TIDEMARK_HARNESS_RUN_DROPPED_REQUESTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "harness/run/client_pool.h"
#include "harness/run/options.h"
#include "harness/workload/probes.h"

namespace tidemark::run {

class DroppedRequestFinder {
 public:
  // All arguments must outlive this object.
  // REQUIRES: the nodes have acknowledged a write, and have had no fault.
  DroppedRequestFinder(const RunOptions& options, Trial* trial, ClientPool* pool,
                       workload::Probes* probes);

  // Sends reads to a lagging follower. Returns an error message if the follower drops them;
  // otherwise "".
  std::string FindDroppedRead();
  // Sends each kind of request to the leader and to followers. Returns a warning for each kind that
  // a node ignores.
  std::vector<std::string> FindIgnoredRequests();

 private:
  struct Attempt {
    enum class Result : uint8_t {
      kAnswered,
      kDropped,
      kElection,
      // No leader was found, no write succeeded without the follower, or the follower serves no
      // reads.
      kCannotTell,
    };
    Result result = Result::kCannotTell;
    std::string error = {};  // the error message, for kDropped
  };

  // Reads at a follower while holding back the leader's messages for at most `*hold_duration`.
  // Lowers `*hold_duration` if that causes an election.
  Attempt ReadAtLaggingFollower(Duration* hold_duration);
  Client* NewClient();
  const Call& SendRequest(Client* client, const std::string& node,
                          const workload::Request& request);
  std::string AwaitLeader();
  std::vector<std::string> FollowersOf(const std::string& leader) const;

  const RunOptions& options_;
  Trial& trial_;
  ClientPool& pool_;
  workload::Probes& probes_;
  const Duration reply_timeout_;   // how long to wait for a reply that could be immediate
  const json::Json existing_key_;  // a key written before this check began
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_DROPPED_REQUESTS_H_
