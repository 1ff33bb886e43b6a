#include "harness/transcript/play/unwiped_data.h"

#include <algorithm>
#include <array>
#include <system_error>
#include <variant>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/text/file_name.h"

namespace tidemark::transcript {

UnwipedDataFinder::UnwipedDataFinder(const Script& script, const cluster::World& world,
                                     bool uses_real_clock)
    : script_(script),
      world_(world),
      working_folder_(!uses_real_clock ? ""
                      : world.options().scratch_dir.empty()
                          ? "."
                          : cluster::WorkFolder(world.options().scratch_dir)) {
  const auto is_wipe = [](const ScriptLine& line) {
    const auto* restart = std::get_if<cluster::Restart>(std::get_if<cluster::Fault>(&line.step));
    return restart != nullptr && restart->wipe;
  };
  if (std::ranges::any_of(script.lines, is_wipe)) files_before_replay_ = ListFiles(working_folder_);
}

// Leaves out empty files, and what editors, interpreters and the harness write.
// The depth is limited, because the folder may be a user's home.
UnwipedDataFinder::ModificationTimes UnwipedDataFinder::ListFiles(const std::string& folder) {
  namespace fs = std::filesystem;
  constexpr int kMaxDepth = 3;
  constexpr std::array kIgnoredSuffixes = {".out", ".pending", ".stderr"};
  ModificationTimes files;
  std::error_code error, ignored;
  fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied,
                                         error);
  for (; !error && entry != fs::end(entry); entry.increment(error)) {
    const std::string name = entry->path().filename();
    const auto has_ending = [&](std::string_view ending) { return name.ends_with(ending); };
    const bool is_ignored = name.starts_with('.') || name == "__pycache__" ||
                            std::ranges::any_of(kIgnoredSuffixes, has_ending);
    if (is_ignored || entry.depth() == kMaxDepth) entry.disable_recursion_pending();
    if (!is_ignored && entry->is_regular_file(ignored) && entry->file_size(ignored) > 0) {
      files[entry->path().string().substr(folder.size() + 1)] = entry->last_write_time(ignored);
    }
  }
  return files;
}

bool UnwipedDataFinder::HasFlag(const std::string& node, std::string_view flag) const {
  const auto is_flag = [&](const std::string& arg) { return arg.starts_with(flag); };
  return std::ranges::any_of(world_.options().command, is_flag) ||
         std::ranges::any_of(script_.lines, [&](const ScriptLine& line) {
           const auto* const start = std::get_if<StartDirective>(&line.step);
           return start != nullptr && std::ranges::count(start->started_nodes, node) > 0 &&
                  std::ranges::any_of(start->args, is_flag);
         });
}

std::string UnwipedDataFinder::FindLocation(const std::string& node) const {
  const std::string& data_dir = world_.options().data_dir;
  std::error_code error;
  if (!data_dir.empty() &&
      std::filesystem::exists(Concat(data_dir, "/", FileNameFor(node)), error)) {
    return "";
  }
  if (HasFlag(node, "--data-dir") || (data_dir.empty() && HasFlag(node, "--maelstrom"))) {
    return "the node's own data directory";
  }
  // The nodes share their folders, so a file belongs to the node that its path names.
  const auto path_mentions = [](const std::string& path, const std::string& name) {
    const size_t offset = path.find(name);
    return offset != path.npos && (offset == 0 || !absl::ascii_isalpha(path[offset - 1])) &&
           path.find_first_of("0123456789", offset + name.size()) != offset + name.size();
  };
  // No other program writes to a folder of the harness, so there a file needs no node's name.
  const auto may_be_data = [&](const std::string& path, bool is_harness_folder) {
    const auto is_mentioned = [&](const std::string& name) { return path_mentions(path, name); };
    return is_mentioned(node) ||
           (is_harness_folder && !path.ends_with(".log") && !path.ends_with(".txt") &&
            std::ranges::none_of(script_.started_nodes, is_mentioned));
  };
  for (const auto& [path, time] : ListFiles(data_dir)) {
    if (may_be_data(path, true)) return Concat(path, " from the data directory");
  }
  if (HasFlag(node, "--record")) return "";  // the files may be recordings
  for (const auto& [path, time] : ListFiles(working_folder_)) {
    const auto old_file = files_before_replay_.find(path);
    const bool may_be_transcript = path.ends_with(".jsonl");
    if (old_file != files_before_replay_.end() && (old_file->second == time || may_be_transcript)) {
      continue;
    }
    if (may_be_data(path, !world_.options().scratch_dir.empty())) return path;
  }
  return "";
}

}  // namespace tidemark::transcript
