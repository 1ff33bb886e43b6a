// The recorded data of one node process, from its start to its end.
#ifndef TIDEMARK_HARNESS_RECORDING_BOOT_H_
#define TIDEMARK_HARNESS_RECORDING_BOOT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tidemark::recording {

// The program and flags with which a recorded node was started.
struct LaunchOptions {
  bool is_tidemark = false;       // true for Tidemark's own node
  std::vector<std::string> args;  // for Tidemark's node: the flags that affect its replies
  std::string command;            // the command line given to `harness record`
  bool is_in_memory = false;      // the command is known not to persist data
};

// One recorded run of a node process. Times are Unix microseconds, on the clock of the node's
// machine.
struct Boot {
  struct Line {
    int64_t time_us = 0;
    bool is_outgoing = false;  // true if the node sent the line, false if it received it
    std::string text;          // a message as JSON, or a note for any other line
  };
  std::string node;
  std::vector<std::string> node_ids;  // the node_ids in the node's `init`
  LaunchOptions launch;
  int64_t started_at_us = 0;
  int64_t ended_at_us = 0;  // the time of the last recorded activity
  std::vector<Line> lines;
  std::optional<uint64_t> init_id;  // the `id` that Maelstrom gave the `init` message
  uint64_t incarnation = 0;  // the random id of a Tidemark node's data directory; 0 if unknown

  // The remaining fields are set only for recordings made by `node --record`.
  std::optional<uint64_t> virtual_seed;     // the node's seed, if it ran on a virtual clock
  std::optional<int64_t> next_deadline_us;  // the node's next timer deadline
  bool exited_cleanly = false;
  bool had_data = false;          // the node had stored data when the recording began
  bool uses_connections = false;  // the node uses connections to its peers (`node serve`)
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_BOOT_H_
