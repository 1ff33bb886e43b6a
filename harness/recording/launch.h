// Finds the flags with which a transcript starts nodes like the recorded ones.
#ifndef TIDEMARK_HARNESS_RECORDING_LAUNCH_H_
#define TIDEMARK_HARNESS_RECORDING_LAUNCH_H_

#include <string>

#include "harness/recording/boot.h"
#include "node/server/options.h"

namespace tidemark::recording {

// Returns whether these are the options of --maelstrom.
inline bool UnderMaelstrom(const server::Options& options) {
  return options.raft.silent_until_contacted;
}

// For a recording of `node --record`. Names only flags that are not at their defaults.
Launch LaunchOf(const server::Options& options, bool stock_replies);
// For a file of `harness record` whose messages show that Tidemark's node has sent them.
Launch LaunchOf(const std::string& command);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_LAUNCH_H_
