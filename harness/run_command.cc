#include "harness/run_command.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/node_command.h"
#include "cluster/node_program.h"
#include "common/base/concat.h"
#include "common/process/units.h"
#include "harness/run/run.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

struct RunArguments {
  run::RunOptions options;
  std::string node_command;
  std::vector<std::string> workload_names;
  std::vector<std::string> fault_names;
  std::string latency_dist;
  bool durable = false;
  bool list_scenarios = false;
  std::optional<std::string> scenario_to_print;  // --print-scenario
};

// Returns a validator for numbers from `min` to 1e6. CLI11's own range check accepts "nan".
CLI::Validator NumberAtLeast(const std::string& min) {
  const auto validate = [min](const std::string& text) {
    const double number = std::strtod(text.c_str(), nullptr);
    const bool is_in_range = number >= std::strtod(min.c_str(), nullptr) && number <= 1e6;
    return is_in_range ? "" : Concat(text, " is not a number from ", min, " to 1000000");
  };
  return CLI::Validator(validate, "");
}

void AddDurationOption(CLI::App* command, const std::string& name, Duration* duration,
                       int64_t unit_us, const std::string& help) {
  const auto set_duration = [duration, unit_us](const double& number) {
    duration->us = std::llround(number * static_cast<double>(unit_us));
  };
  const auto strip_unit = [unit_us](const std::string& text) {
    const auto us = ParseWithUnit(text, BaseUnit::kMicroseconds);
    return us ? std::to_string(static_cast<double>(*us) / static_cast<double>(unit_us)) : text;
  };
  command->add_option_function<double>(name, set_duration, help)
      ->transform(strip_unit)
      ->check(NumberAtLeast("0"));
}

std::set<run::FaultKind> ParseFaultKinds(const std::vector<std::string>& names) {
  std::set<run::FaultKind> faults;
  for (const auto& [name, fault] : run::kFaultNames) {
    if (std::ranges::contains(names, name)) faults.insert(fault);
  }
  return faults;
}

int RunTestsCommand(const RunArguments& arguments) {
  if (arguments.list_scenarios) return run::ListScenarios();
  if (arguments.scenario_to_print) return run::PrintScenario(*arguments.scenario_to_print);
  run::RunOptions options = arguments.options;
  if (!arguments.node_command.empty()) {
    options.node_command.insert(options.node_command.begin(), arguments.node_command);
  }
  if (options.node_command.empty() || options.node_command[0].starts_with('-')) {
    // Read HARNESS_NODE here instead of with CLI11's envname, so that a program after -- overrides
    // it.
    const char* const node_from_env = std::getenv("HARNESS_NODE");
    const bool has_node_env = node_from_env != nullptr && *node_from_env != 0;
    const std::optional<std::string> program =
        has_node_env ? std::optional<std::string>(node_from_env) : FindOwnProgram("node");
    if (!program) {
      return run::RefuseRun(options, "name the node's program with --bin");
    }
    if (!has_node_env) {
      transcript::ReportError("run",
                              "testing Tidemark's own node. To test yours, add --bin PROGRAM");
    }
    options.node_command.insert(options.node_command.begin(), *program);
  }
  options.node_command = ResolveNodeCommand(options.node_command);
  for (const std::string& name : arguments.workload_names) {
    options.workloads.push_back(name == "ryw" ? run::Workload::kRyw : run::Workload::kLinKv);
  }
  if (!arguments.fault_names.empty()) options.faults = ParseFaultKinds(arguments.fault_names);
  if (arguments.durable) options.faults.insert(run::FaultKind::kRestart);
  options.has_exponential_latency = arguments.latency_dist == "exponential";
  return run::RunWorkloads(std::move(options));
}

}  // namespace

void AddRunCommand(CLI::App* app, int* exit_status) {
  constexpr int64_t kSecondUs = 1'000'000;
  auto arguments = std::make_shared<RunArguments>();
  run::RunOptions& options = arguments->options;
  options.seed = std::random_device()() % 1'000'000;
  CLI::App* command = app->add_subcommand(
      "run", "Test whether any node lets clients read their own writes, with real faults");
  command
      ->add_option("--bin,--node", arguments->node_command,
                   "The node: a program, a script or a command, such as \"java -jar kv.jar\" "
                   "[the variable HARNESS_NODE, or else Tidemark's own]")
      ->type_name("PROGRAM")
      ->check([](const std::string& text) { return text.empty() ? "it is empty" : ""; });
  command->add_option("argument", options.node_command, "The node's arguments, after --");
  command
      ->add_option("-w,--workload", arguments->workload_names,
                   "The workloads to run [ryw, and then lin-kv if the node serves read and cas]")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"ryw", "lin-kv"}));
  command->add_option("--nodes,--node-count", options.node_count, "How many nodes to start [3]")
      ->check(CLI::Range(1, 200));
  command
      ->add_option("--nemesis", arguments->fault_names,
                   "The faults to inject [partition,lag,pause,kill]")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"partition", "lag", "pause", "kill", "restart", "none"}));
  command->add_flag("--durable", arguments->durable,
                    "Add the fault restart: killed nodes start again, and must have lost nothing");
  AddDurationOption(command, "--time-limit", &options.time_limit, kSecondUs,
                    "Seconds of random requests and faults in each workload [3]");
  AddDurationOption(command, "--nemesis-interval", &options.fault_interval, kSecondUs,
                    "Seconds between random faults, on average [0.3]");
  AddDurationOption(
      command, "--hold", &options.hold_duration, kSecondUs,
      "Seconds for which a scenario keeps a node behind. This must exceed the time that your node "
      "waits for a missing index. The harness allows 2.5 times this for an election [6]");
  AddDurationOption(command, "--init-seconds", &options.init_timeout, kSecondUs,
                    "How long nodes may take to answer init, and then to acknowledge a write [10]");
  command->add_option("--rate", options.requests_per_second, "Random requests a second [200]")
      ->check(NumberAtLeast("0.001"));
  AddDurationOption(command, "--latency", &options.latency, 1000,
                    "Milliseconds that a message between nodes takes [0]");
  command
      ->add_option("--latency-dist", arguments->latency_dist,
                   "The distribution of --latency [constant]")
      ->check(CLI::IsMember({"constant", "exponential"}));
  command->add_option("--seed", options.seed,
                      "The seed of the random requests and faults [a new one]");
  command
      ->add_option(
          "--store", options.results_dir,
          "The folder for failure.jsonl, histories, pages and the nodes' stderr [harness-run]")
      ->type_name("DIR");
  command
      ->add_option("--scenario", options.scenario_files,
                   "A checked transcript to run after the built-in ones; may be repeated")
      ->type_name("FILE")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--jobs", options.jobs,
          "How many clusters run at a time [12 of three nodes, or 1 if the nodes share files]")
      ->check(CLI::Range(1, 64));
  command
      ->add_option("--only", options.only_scenarios,
                   "Play only this scenario, and no random faults; may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  command->add_flag("--list-scenarios", arguments->list_scenarios,
                    "Print the names of the scenarios");
  command
      ->add_option_function<std::string>(
          "--print-scenario",
          [arguments](const std::string& name) { arguments->scenario_to_print = name; },
          "Print the transcript of a scenario")
      ->type_name("NAME")
      ->excludes("--list-scenarios");
  command->add_flag("--keep-going", options.keep_going,
                    "Play all scenarios and workloads, even after a failure");
  command
      ->add_flag_function(
          "--strict", [arguments](int64_t count) { arguments->options.strict = count > 0; },
          "Demand that every scenario that is played is carried out; --strict=false demands none "
          "[those "
          "that you name, and a change of leader unless the leader is fixed]")
      ->take_last();
  command->add_flag("--fail-on-warning", options.fail_on_warning,
                    "Exit with status 1 for any warning, even if it is only advice");
  command
      ->add_option("--junit", options.junit_path,
                   "Also write the results to this file, as JUnit XML")
      ->type_name("FILE");
  command
      ->add_flag("--like-maelstrom", options.like_maelstrom,
                 "Instead of the usual tests, send lin-kv's requests as Maelstrom does, and report "
                 "output that Maelstrom would reject. The answers are not checked")
      ->excludes("--scenario", "--only", "--keep-going", "--strict", "--fail-on-warning",
                 "--junit");
  command->callback([arguments, exit_status] { *exit_status = RunTestsCommand(*arguments); });
}

}  // namespace tidemark
