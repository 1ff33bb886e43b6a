#include "harness/transcript/play/unwiped_data.h"

#include <algorithm>
#include <array>
#include <system_error>
#include <variant>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/text/file_name.h"

namespace tidemark::transcript {

KeptData::KeptData(const Script& script, const cluster::World& world, bool is_real_time)
    : script_(script),
      world_(world),
      folder_(!is_real_time                     ? ""
              : world.options().scratch.empty() ? "."
                                                : cluster::WorkFolder(world.options().scratch)) {
  const auto wipes = [](const ScriptLine& line) {
    const auto* restart = std::get_if<cluster::Restart>(std::get_if<cluster::Fault>(&line.step));
    return restart != nullptr && restart->wipe;
  };
  if (std::ranges::any_of(script.lines, wipes)) before_ = FilesIn(folder_);
}

// Leaves out empty files, and what editors, interpreters and the harness write.
// The depth is limited, because the folder may be a user's home.
KeptData::Files KeptData::FilesIn(const std::string& folder) {
  namespace fs = std::filesystem;
  constexpr int kMaxDepth = 3;
  constexpr std::array kOtherEndings = {".out", ".pending", ".stderr"};
  Files files;
  std::error_code error, ignored;
  fs::recursive_directory_iterator at(folder, fs::directory_options::skip_permission_denied, error);
  for (; !error && at != fs::end(at); at.increment(error)) {
    const std::string name = at->path().filename();
    const auto has_ending = [&](std::string_view ending) { return name.ends_with(ending); };
    const bool is_other = name.starts_with('.') || name == "__pycache__" ||
                          std::ranges::any_of(kOtherEndings, has_ending);
    if (is_other || at.depth() == kMaxDepth) at.disable_recursion_pending();
    if (!is_other && at->is_regular_file(ignored) && at->file_size(ignored) > 0)
      files[at->path().string().substr(folder.size() + 1)] = at->last_write_time(ignored);
  }
  return files;
}

bool KeptData::HasFlag(const std::string& node, std::string_view flag) const {
  const auto is_flag = [&](const std::string& arg) { return arg.starts_with(flag); };
  return std::ranges::any_of(world_.options().command, is_flag) ||
         std::ranges::any_of(script_.lines, [&](const ScriptLine& line) {
           const auto* const start = std::get_if<Start>(&line.step);
           return start != nullptr && std::ranges::count(start->start, node) > 0 &&
                  std::ranges::any_of(start->args, is_flag);
         });
}

std::string KeptData::PlaceOf(const std::string& node) const {
  const std::string& data_dir = world_.options().data_dir;
  std::error_code error;
  if (!data_dir.empty() && std::filesystem::exists(Concat(data_dir, "/", FileNameFor(node)), error))
    return "";
  if (HasFlag(node, "--data-dir") || (data_dir.empty() && HasFlag(node, "--maelstrom")))
    return "the node's own data directory";
  // The nodes share their folders, so a file belongs to the node that its path names.
  const auto names = [](const std::string& path, const std::string& name) {
    const size_t at = path.find(name);
    return at != path.npos && (at == 0 || !absl::ascii_isalpha(path[at - 1])) &&
           path.find_first_of("0123456789", at + name.size()) != at + name.size();
  };
  // No other program writes to a folder of the harness, so there a file needs no node's name.
  const auto may_be_data = [&](const std::string& path, bool is_own_folder) {
    const auto is_named = [&](const std::string& name) { return names(path, name); };
    return is_named(node) || (is_own_folder && !path.ends_with(".log") && !path.ends_with(".txt") &&
                              std::ranges::none_of(script_.run, is_named));
  };
  for (const auto& [path, time] : FilesIn(data_dir)) {
    if (may_be_data(path, true)) return Concat(path, " from the data directory");
  }
  if (HasFlag(node, "--record")) return "";  // the files may be recordings
  for (const auto& [path, time] : FilesIn(folder_)) {
    const auto old = before_.find(path);
    const bool may_be_transcript = path.ends_with(".jsonl");
    if (old != before_.end() && (old->second == time || may_be_transcript)) continue;
    if (may_be_data(path, !world_.options().scratch.empty())) return path;
  }
  return "";
}

}  // namespace tidemark::transcript
