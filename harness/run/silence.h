// Looks for requests that get no answer. Silence is correct during a partition or an election, and
// a slow machine looks the same for a while. So a request counts as dropped only if no message was
// lost, no election began, and the same happened in a repeat.
#ifndef TIDEMARK_HARNESS_RUN_SILENCE_H_
#define TIDEMARK_HARNESS_RUN_SILENCE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "harness/run/client_pool.h"
#include "harness/run/options.h"
#include "harness/workload/probes.h"

namespace tidemark::run {

class SilenceCheck {
 public:
  // All must outlive this object. The nodes must have acknowledged a write, and have had no fault.
  SilenceCheck(const Options& options, Trial* trial, ClientPool* pool, workload::Probes* probes);

  // Sends reads to a follower that is behind. Returns the trouble if the follower drops them, and
  // otherwise an empty text.
  std::string FindDroppedRead();
  // Sends each kind of request to the leader and to followers. Returns a warning for each kind that
  // a node ignores.
  std::vector<std::string> FindIgnoredRequests();

 private:
  struct Attempt {
    enum class End : uint8_t {
      kAnswered,
      kDropped,
      kElection,
      kCannotTell,  // no write is acknowledged without the follower, or it serves no read at all
    };
    End end = End::kCannotTell;
    std::string trouble = {};  // of kDropped
  };

  // Keeps a follower behind for at most `*hold`, and lowers that if it has led to an election.
  Attempt ReadBehind(Duration* hold);
  Client* NewClient();
  const Call& Ask(Client* client, const std::string& node, const workload::Request& request);
  std::string AwaitLeader();
  std::vector<std::string> Followers(const std::string& leader) const;

  const Options& options_;
  Trial& trial_;
  ClientPool& pool_;
  workload::Probes& probes_;
  const Duration patience_;   // with a request that a node could answer at once
  const json::Json old_key_;  // was written before this check began
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SILENCE_H_
