// The options with which `replay`, `shrink` and `merge` play transcripts: the node, the clock, and
// how to compare replies.
#ifndef TIDEMARK_HARNESS_PLAYER_FLAGS_H_
#define TIDEMARK_HARNESS_PLAYER_FLAGS_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "harness/transcript/player.h"

namespace tidemark {

struct PlayerOptions {
  std::string node;
  std::string match;  // "json" or "bytes"; empty if not given
  std::string clock = "virtual";
  int timeout_ms = 5000;
};

void AddPlayerOptions(CLI::App* command, PlayerOptions* options);

// Converts the flags to PlayOptions, leaving `dir` unset. Returns NotFound if `options.node` is
// empty and Tidemark's own node cannot be found.
absl::StatusOr<transcript::PlayOptions> ToPlay(const PlayerOptions& options);

// Returns the flags for these options that a suggested command line must repeat, each preceded by a
// space.
std::string Repeated(const PlayerOptions& options);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_PLAYER_FLAGS_H_
