// What a recording says about one start of a node.
#ifndef TIDEMARK_HARNESS_RECORDING_BOOT_H_
#define TIDEMARK_HARNESS_RECORDING_BOOT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tidemark::recording {

// What was run.
struct Launch {
  bool own = false;               // it is Tidemark's node
  std::vector<std::string> args;  // of Tidemark's node: the flags on which its answers depend
  std::string command;            // as `harness record` was given it
  bool in_memory = false;         // the command is known to keep no data
};

// Times are microseconds since 1970, on the clock of the node's machine.
struct Boot {
  struct Line {
    int64_t us = 0;
    bool sent = false;  // by the node
    std::string text;   // a message as JSON; or a note, if it is none
  };
  std::string node;
  std::vector<std::string> cluster;  // as its `init` names it
  Launch launch;
  int64_t began_us = 0;
  int64_t ended_us = 0;  // the last sign of life
  std::vector<Line> lines;
  std::optional<uint64_t> init_id;  // Maelstrom's number of that message
  uint64_t incarnation = 0;         // of Tidemark's node; 0 if it is not known

  // Only `node --record` knows the rest.
  std::optional<uint64_t> virtual_seed;  // its seed, if its clock was virtual
  std::optional<int64_t> due_us;         // when it would have taken its next step
  bool ended_itself = false;
  bool had_data = false;  // when its recording began
  bool connects = false;  // to its peers, as `node serve` does
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_BOOT_H_
