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

std::unique_ptr<cluster::World> MakeWorld(const PlayOptions& play, const Start& start,
                                          bool keeps_data, bool checked) {
  cluster::WorldOptions options;
  options.names = start.nodes;
  options.command = play.command;
  options.seed = static_cast<uint64_t>(start.seed);
  options.stderr_dir = play.dir;
  // Give the nodes a --data-dir if they restart with their data. Also do so if they have
  // --maelstrom but no --data-dir, because all replays of this process would then share a
  // directory. With the real clock the flag is omitted, since a third-party node may not support
  // it.
  const auto has = [&](std::string_view flag) {
    const auto is_flag = [&](const std::string& arg) { return arg.starts_with(flag); };
    return std::ranges::any_of(start.args, is_flag) || std::ranges::any_of(play.command, is_flag);
  };
  if (!play.real_clock && (keeps_data || (has("--maelstrom") && !has("--data-dir")))) {
    options.data_dir = play.dir + "/data";
    std::error_code error;
    std::filesystem::remove_all(options.data_dir, error);  // remove an earlier replay's data
    std::filesystem::create_directory(options.data_dir, error);
  }
  if (!play.real_clock) return std::make_unique<cluster::VirtualWorld>(std::move(options));
  options.timeout = std::max(options.timeout, checked ? play.start_wait : play.wait);
  options.holds_until_init = start.init;
  options.numbers_messages = options.ignores_blank_lines = checked;
  if (checked && play.own_folder.value_or(true))
    options.scratch = std::filesystem::absolute(play.dir);
  // Make the program's path absolute, because the nodes run in the scratch folder.
  if (!options.scratch.empty() && options.command[0].find('/') != std::string::npos)
    options.command[0] = std::filesystem::absolute(options.command[0]);
  return std::make_unique<cluster::RealWorld>(std::move(options));
}

std::string StderrFile(const PlayOptions& options, const std::string& node) {
  return Concat(options.dir, "/", node, ".stderr");
}

}  // namespace tidemark::transcript
