#include "harness/player_options.h"

#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/str_split.h"
#include "cluster/node_program.h"
#include "common/base/concat.h"
#include "common/process/counts.h"
#include "common/text/shell_word.h"

namespace tidemark {
namespace {

bool HasArguments(const std::string& node) {
  std::error_code error;
  const size_t word = node.find_first_not_of(' ');
  return word != node.npos && node.find(' ', word) != node.npos &&
         !std::filesystem::exists(node, error);
}

// Returns the program and its arguments, if `node` is no program itself: "java -jar kv.jar".
std::vector<std::string> WordsOf(const std::string& node) {
  if (!HasArguments(node)) return {node};
  return absl::StrSplit(node, ' ', absl::SkipEmpty());
}

}  // namespace

void AddPlayerOptions(CLI::App* command, PlayerOptions* options) {
  command
      ->add_option("--node", options->node,
                   "The node's program, or a command: \"java -jar kv.jar\" [the one that was built "
                   "with the harness]")
      ->envname("HARNESS_NODE");
  command
      ->add_option("--match", options->match,
                   "Compare lines as JSON (json), or byte for byte (bytes) [json]")
      ->check(CLI::IsMember({"json", "bytes"}));
  command
      ->add_option("--clock", options->clock,
                   "virtual, or real for any other node that speaks Maelstrom's protocol [virtual]")
      ->check(CLI::IsMember({"virtual", "real"}))
      ->envname("HARNESS_CLOCK");
  command
      ->add_option("--timeout-ms", options->timeout_ms,
                   "How long to wait for an expected line with the real clock [5000]")
      ->check(AtLeast(1));
}

absl::StatusOr<transcript::PlayOptions> ToPlay(const PlayerOptions& options) {
  transcript::PlayOptions play;
  play.command = WordsOf(options.node);
  absl::StatusOr<std::string> program = FindNodeProgram(play.command[0]);
  if (!program.ok()) return program.status();
  play.command[0] = *std::move(program);
  play.match =
      options.match == "bytes" ? transcript::MatchMode::kBytes : transcript::MatchMode::kJson;
  play.real_clock = options.clock == "real";
  if (play.real_clock) play.wait = Duration::Millis(options.timeout_ms);
  return play;
}

std::string Repeated(const PlayerOptions& options) {
  std::string repeated;
  if (options.clock != "virtual") ConcatTo(&repeated, " --clock=", options.clock);
  const bool in_test = std::getenv("TEST_SRCDIR") != nullptr;
  if (!options.node.empty() && !in_test) ConcatTo(&repeated, " --node=", ShellWord(options.node));
  return repeated;
}

}  // namespace tidemark
