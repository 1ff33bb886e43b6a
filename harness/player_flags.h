// The options with which `replay`, `shrink` and `merge` play transcripts: the node, the clock, and
// how to compare replies.
#ifndef TIDEMARK_HARNESS_PLAYER_FLAGS_H_
#define TIDEMARK_HARNESS_PLAYER_FLAGS_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "harness/transcript/player.h"

namespace tidemark {

struct PlayerFlags {
  std::string node_command;
  std::string match_mode;  // "json" or "bytes"; empty if not given
  std::string clock = "virtual";
  int timeout_ms = 5000;
};

void AddPlayerFlags(CLI::App* command, PlayerFlags* player_flags);

// Converts the flags to PlayOptions, leaving `dir` unset. Returns NotFound if `player_flags.node`
// is empty and Tidemark's own node cannot be found.
absl::StatusOr<transcript::PlayOptions> ToPlayOptions(const PlayerFlags& player_flags);

// Returns the flags for these options that a suggested command line must repeat, each preceded by a
// space.
std::string FormatPlayerFlags(const PlayerFlags& player_flags);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_PLAYER_FLAGS_H_
