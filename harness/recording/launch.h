// Works out the flags that a transcript needs to start nodes like the recorded ones.
#ifndef TIDEMARK_HARNESS_RECORDING_LAUNCH_H_
#define TIDEMARK_HARNESS_RECORDING_LAUNCH_H_

#include <string>

#include "harness/recording/boot.h"
#include "node/server/options.h"

namespace tidemark::recording {

// Returns whether `options` come from a node started with --maelstrom.
inline bool IsUnderMaelstrom(const server::Options& options) {
  return options.raft.silent_until_contacted;
}

// Reconstructs the non-default flags from the options in a `node --record` recording.
LaunchOptions ToLaunchOptions(const server::Options& options, bool maelstrom_fields_only);
// Extracts the flags from a command line in a `harness record` file that is known to be from
// Tidemark's node.
LaunchOptions ToLaunchOptions(const std::string& command);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_LAUNCH_H_
