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

void AddPlayerOptions(CLI::App* command, PlayerOptions* options) {
  command
      ->add_option("--node,--bin", options->node,
                   "The node: a program, a script or a command, such as \"java -jar kv.jar\" [the "
                   "one that was built "
                   "with the harness]")
      ->type_name("PROGRAM")
      ->envname("HARNESS_NODE");
  command
      ->add_option("--match", options->match,
                   "Compare lines as JSON (json), or byte for byte (bytes) [json]")
      ->check(CLI::IsMember({"json", "bytes"}));
  command
      ->add_option("--clock", options->clock,
                   "The nodes' clock: virtual, or real, which works with any node that speaks "
                   "Maelstrom's protocol [virtual]")
      ->check(CLI::IsMember({"virtual", "real"}))
      ->envname("HARNESS_CLOCK");
  command
      ->add_option(
          "--timeout-ms", options->timeout_ms,
          "How long to wait for an expected line with the real clock. An election may take three "
          "times as long [5000]")
      ->check(AtLeast(1));
}

absl::StatusOr<transcript::PlayOptions> ToPlay(const PlayerOptions& options) {
  transcript::PlayOptions play;
  if (options.node.empty()) {
    absl::StatusOr<std::string> own = FindNodeProgram("");
    if (!own.ok()) return own.status();
    play.command = {*std::move(own)};
    play.node_is_default = true;
  } else {
    play.command = NodeCommand({options.node});
  }
  play.match =
      options.match == "bytes" ? transcript::MatchMode::kBytes : transcript::MatchMode::kJson;
  play.real_clock = options.clock == "real";
  if (play.real_clock) play.wait = Duration::Millis(options.timeout_ms);
  play.election_wait = Duration::Millis(options.timeout_ms) * 3;
  play.start_wait = std::max(play.start_wait, play.election_wait);
  return play;
}

std::string Repeated(const PlayerOptions& options) {
  std::string repeated;
  if (options.clock != "virtual") ConcatTo(&repeated, " --clock=", options.clock);
  if (options.timeout_ms != PlayerOptions().timeout_ms)
    ConcatTo(&repeated, " --timeout-ms=", options.timeout_ms);
  // Omit --match=bytes with the virtual clock, where --update compares bytes by default.
  if (options.clock != "virtual" && options.match == "bytes") repeated += " --match=bytes";
  const bool in_test = std::getenv("TEST_SRCDIR") != nullptr;
  if (!options.node.empty() && !in_test) ConcatTo(&repeated, " --node=", ShellWord(options.node));
  return repeated;
}

}  // namespace tidemark
