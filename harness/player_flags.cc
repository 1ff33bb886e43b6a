#include "harness/player_flags.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "cluster/node_command.h"
#include "cluster/node_program.h"
#include "common/base/concat.h"
#include "common/process/counts.h"
#include "common/text/shell_word.h"

namespace tidemark {

void AddPlayerFlags(CLI::App* command, PlayerFlags* player_flags) {
  command
      ->add_option("--node,--bin", player_flags->node_command,
                   "The node: a program, a script or a command, such as \"java -jar kv.jar\" [the "
                   "one that was built "
                   "with the harness]")
      ->type_name("PROGRAM")
      ->envname("HARNESS_NODE");
  command
      ->add_option("--match", player_flags->match_mode,
                   "Compare lines as JSON (json), or byte for byte (bytes) [json]")
      ->check(CLI::IsMember({"json", "bytes"}));
  command
      ->add_option("--clock", player_flags->clock,
                   "The nodes' clock: virtual, or real, which works with any node that speaks "
                   "Maelstrom's protocol [virtual]")
      ->check(CLI::IsMember({"virtual", "real"}))
      ->envname("HARNESS_CLOCK");
  command
      ->add_option(
          "--timeout-ms", player_flags->timeout_ms,
          "How long to wait for an expected line with the real clock. An election may take three "
          "times as long [5000]")
      ->check(AtLeast(1));
}

absl::StatusOr<transcript::PlayOptions> ToPlayOptions(const PlayerFlags& player_flags) {
  transcript::PlayOptions play_options;
  if (player_flags.node_command.empty()) {
    absl::StatusOr<std::string> default_node = FindNodeProgram("");
    if (!default_node.ok()) return default_node.status();
    play_options.node_command = {*std::move(default_node)};
    play_options.is_default_node = true;
  } else {
    play_options.node_command = ResolveNodeCommand({player_flags.node_command});
  }
  play_options.match_mode = player_flags.match_mode == "bytes" ? transcript::MatchMode::kBytes
                                                               : transcript::MatchMode::kJson;
  play_options.uses_real_clock = player_flags.clock == "real";
  if (play_options.uses_real_clock) {
    play_options.line_timeout = Duration::Millis(player_flags.timeout_ms);
  }
  play_options.election_timeout = Duration::Millis(player_flags.timeout_ms) * 3;
  play_options.startup_timeout =
      std::max(play_options.startup_timeout, play_options.election_timeout);
  return play_options;
}

std::string FormatPlayerFlags(const PlayerFlags& player_flags) {
  std::string flags;
  if (player_flags.clock != "virtual") ConcatTo(&flags, " --clock=", player_flags.clock);
  if (player_flags.timeout_ms != PlayerFlags().timeout_ms) {
    ConcatTo(&flags, " --timeout-ms=", player_flags.timeout_ms);
  }
  // Omit --match_mode=bytes with the virtual clock, where --update compares bytes by default.
  if (player_flags.clock != "virtual" && player_flags.match_mode == "bytes") {
    flags += " --match=bytes";
  }
  const bool is_bazel_test = std::getenv("TEST_SRCDIR") != nullptr;
  if (!player_flags.node_command.empty() && !is_bazel_test) {
    ConcatTo(&flags, " --node=", ShellWord(player_flags.node_command));
  }
  return flags;
}

}  // namespace tidemark
