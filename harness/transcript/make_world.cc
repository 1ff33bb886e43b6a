// Creates the test cluster (cluster::World) on which a transcript is replayed.
#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cluster/real_world.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

std::unique_ptr<cluster::World> MakeWorld(const PlayOptions& play_options,
                                          const StartDirective& start, bool keeps_data,
                                          bool is_checked) {
  cluster::WorldOptions options;
  options.node_names = start.cluster_nodes;
  options.command = play_options.node_command;
  options.seed = static_cast<uint64_t>(start.seed);
  options.stderr_dir = play_options.scratch_dir;
  // Give the nodes a --data-dir if they restart with their data. Also do so if they have
  // --maelstrom but no --data-dir, because all replays of this process would then share a
  // directory. With the real clock the flag is omitted, since a third-party node may not support
  // it.
  const auto has_flag = [&](std::string_view flag) {
    const auto is_flag = [&](const std::string& arg) { return arg.starts_with(flag); };
    return std::ranges::any_of(start.args, is_flag) ||
           std::ranges::any_of(play_options.node_command, is_flag);
  };
  if (!play_options.uses_real_clock &&
      (keeps_data || (has_flag("--maelstrom") && !has_flag("--data-dir")))) {
    options.data_dir = play_options.scratch_dir + "/data";
    std::error_code error;
    std::filesystem::remove_all(options.data_dir, error);  // remove an earlier replay's data
    std::filesystem::create_directory(options.data_dir, error);
  }
  if (!play_options.uses_real_clock) {
    return std::make_unique<cluster::VirtualWorld>(std::move(options));
  }
  options.timeout = std::max(options.timeout,
                             is_checked ? play_options.startup_timeout : play_options.line_timeout);
  options.holds_messages_until_init = start.sends_init;
  options.adds_message_ids = options.ignores_blank_lines = is_checked;
  if (is_checked && play_options.uses_empty_folder.value_or(true)) {
    options.scratch_dir = std::filesystem::absolute(play_options.scratch_dir);
  }
  // Make the program's path absolute, because the nodes run in the scratch folder.
  if (!options.scratch_dir.empty() && options.command[0].contains('/')) {
    options.command[0] = std::filesystem::absolute(options.command[0]);
  }
  return std::make_unique<cluster::RealWorld>(std::move(options));
}

std::string StderrPath(const PlayOptions& options, const std::string& node) {
  return Concat(options.scratch_dir, "/", node, ".stderr");
}

}  // namespace tidemark::transcript
