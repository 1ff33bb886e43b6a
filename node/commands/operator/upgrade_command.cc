#include "node/commands/operator/upgrade_command.h"

#include <cstdio>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "node/commands/operator/inspect_commands.h"
#include "node/host/node_starter.h"
#include "node/upgrade/upgrade.h"
#include "protocol/limits.h"

namespace tidemark::upgrade {

Command::Command(CLI::App* app)
    : command_(app->add_subcommand(
          "upgrade",
          "convert the directories of a stopped cluster from format 2: write all its keys as a new "
          "cluster with the same names, and keep the old directories beside the new ones; exit "
          "status 3 if that is not possible, 5 if a node is running")) {
  command_
      ->add_option("DIR", data_dir_, "the value of --data-dir, with the directories of all nodes")
      ->required()
      ->check([](const std::string& dir) {
        return std::string(dir.empty() ? "DIR is empty: say which directory" : "");
      });
  command_->add_flag(
      "--accept-loss", options_.accept_loss,
      "continue even if so many directories are missing that acknowledged writes may be lost");
  const auto add_limit_flag = [this](const char* flag, Limit limit,
                                     std::optional<uint64_t>* value) {
    command_
        ->add_option(flag, *value,
                     "sets this limit for the new cluster; it cannot be changed later (default: as "
                     "in the node's --help, or more if the data needs it)")
        ->check(CLI::Range(kMinLimits.BytesFor(limit), kMaxLimits.BytesFor(limit)));
  };
  add_limit_flag("--max-line-bytes", Limit::kLine, &options_.max_line_bytes);
  add_limit_flag("--max-key-bytes", Limit::kKey, &options_.max_key_bytes);
  add_limit_flag("--max-value-bytes", Limit::kValue, &options_.max_value_bytes);
  add_limit_flag("--max-answer-bytes", Limit::kAnswer, &options_.max_answer_bytes);
}

std::optional<int> Command::Run(storage::FileSystem* files) const {
  if (!command_->parsed()) return std::nullopt;
  Random random(host::SystemEntropy());
  Report report;
  const absl::Status status = Upgrade(files, data_dir_, options_, &random, &report);
  for (const std::string& line : report.warnings) {
    std::fprintf(stderr, "%s warning: %s\n", NodePrefix().c_str(), OneLine(line).c_str());
  }
  for (const std::string& line : report.progress) std::printf("%s\n", OneLine(line).c_str());
  if (status.ok()) return inspect::kExitOk;
  std::fprintf(stderr, "%s error: %s\n", NodePrefix().c_str(),
               OneLine(std::string(status.message())).c_str());
  return storage::IsInUseError(status) ? inspect::kExitInUse : inspect::kExitDamaged;
}

}  // namespace tidemark::upgrade
