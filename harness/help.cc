#include "harness/help.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <initializer_list>
#include <string_view>

#include "common/process/short_help.h"

namespace tidemark {
namespace {

constexpr char kShortHelp[] =
    R"(Tidemark's test harness. It replays golden transcripts, which are files of
requests, faults and expected replies, and it tests nodes in any language.
Usage: $0 COMMAND [OPTIONS]

Examples:
  $0 new first --template exchanges  # write first.jsonl
  $0 replay first.jsonl              # compare the nodes' replies with it
  $0 run --bin ./my_node.py          # do clients read their own writes?

Everyday commands:
  new NAME         write a first transcript
  replay PATH…     replay transcripts, or folders of them
  review [NAME]    accept or refuse the differences that a replay has found
  run              test a node with real processes and faults
  report FILE      draw a transcript as a web page

Everyday options of replay:
  --update         rewrite the expected replies that differ
  --trace          print the whole conversation
  --node PROGRAM   replay against your own node, usually with --clock real

`$0 --help` lists all commands, and `$0 COMMAND --help` all options.
)";

constexpr char kShortHelpOfRun[] =
    R"(Tests whether a node lets clients read their own writes, with real faults.
Usage: $0 run [OPTIONS] [-- ARGUMENTS OF THE NODE]

Examples:
  $0 run                           # test Tidemark's own node
  $0 run --bin "java -jar kv.jar"  # test yours

Everyday options:
  --bin PROGRAM      the node: a program, a script or a command
  --nodes N          how many nodes to start (default 3)
  --list-scenarios   print the names of the scenarios
  --only NAME        play only this scenario
  --keep-going       play all scenarios, even after a failure
  --store DIR        where to put failure.jsonl and logs (default harness-run)

`$0 run --help` lists all options.
)";

void MoveToGroup(CLI::App* command, const char* group, std::initializer_list<const char*> options) {
  for (const char* name : options) command->get_option(name)->group(group);
}

std::string_view ShortHelpOf(const CLI::App& app) {
  if (app.get_subcommands().empty()) return kShortHelp;
  return app.got_subcommand("run") ? kShortHelpOfRun : "";
}

}  // namespace

void GroupOptions(CLI::App* app) {
  CLI::App* const run = app->get_subcommand("run");
  MoveToGroup(run, "Random requests and faults",
              {"--nemesis", "--durable", "--time-limit", "--nemesis-interval", "--rate", "--seed",
               "--like-maelstrom"});
  MoveToGroup(run, "Timing", {"--hold", "--init-seconds", "--latency", "--latency-dist", "--jobs"});
  MoveToGroup(run, "Scenarios",
              {"--scenario", "--only", "--list-scenarios", "--print-scenario", "--strict"});
  CLI::App* const replay = app->get_subcommand("replay");
  MoveToGroup(replay, "Choosing transcripts", {"--name", "--note", "--shard"});
  MoveToGroup(replay, "For a test suite",
              {"--strict", "--fail-on-warning", "--repeat", "--junit", "--jobs"});
}

void PrintHelp(const CLI::App& app, int argc, const char* const* argv) {
  const std::string_view text = ShortHelpOf(app);
  if (!text.empty() && PrintShortHelpIfAsked(argc, argv, Program::kHarness, text)) return;
  std::fputs(app.help().c_str(), stdout);
}

}  // namespace tidemark
