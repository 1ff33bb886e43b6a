// Sends writes while one leader after another is killed, and compares what each client was told
// with the log.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_LEADER_KILLS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_LEADER_KILLS_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::simulation {

struct LeaderKillSettings {
  uint64_t seed = 1;
  int write_count = 3'000;  // each sent once, half of them under client ids
  int writes_per_second = 200;
};

struct LeaderKillResult {
  int kill_count = 0;
  int acknowledged_writes = 0;
  int refused_writes = 0;        // error 11: nothing was done
  int indeterminate_writes = 0;  // error 13
  int unanswered_writes = 0;     // their node died
  // The fates of those that were indeterminate or unanswered and have a name.
  int committed_fates = 0;
  int cancelled_fates = 0;
  int unanswered_without_id = 0;  // their fate cannot be asked for
  // Describes everything that is wrong; empty if nothing is.
  std::vector<std::string> problems;
};

// Runs five nodes. The leader is killed every two simulated seconds and restarts after a while.
// Each write goes to any node that is up. When all writes were sent, the kills end, and every fate
// that can be asked for is asked for until it is known.
LeaderKillResult RunLeaderKills(const LeaderKillSettings& settings);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_LEADER_KILLS_H_
