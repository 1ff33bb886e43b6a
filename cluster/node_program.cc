#include "cluster/node_program.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <vector>

#include "common/base/concat.h"
#include "common/process/workspace_path.h"

namespace tidemark {
namespace {

namespace fs = std::filesystem;

bool IsProgram(const std::string& path) {
  std::error_code error;
  return fs::is_regular_file(path, error) && access(path.c_str(), X_OK) == 0;
}

}  // namespace

std::optional<std::string> FindOwnProgram(const std::string& name) {
  std::error_code error;
  const fs::path own_path = fs::read_symlink("/proc/self/exe", error);
  const std::string bazel_output_path = Concat(name, "/", name);
  std::vector<std::string> candidates;
  std::vector<std::string> runfiles_dirs;
  if (!error) {
    candidates = {own_path.parent_path() / Concat("tidemark-", name),
                  own_path.parent_path().parent_path() / bazel_output_path};
    runfiles_dirs.push_back(Concat(own_path.string(), ".runfiles"));
  }
  if (const char* folder = std::getenv("RUNFILES_DIR")) runfiles_dirs.emplace_back(folder);
  for (const std::string& folder : runfiles_dirs) {
    // Try each name that some Bazel version gives this repository. "_main" (the main repository)
    // comes last, because it may be another project with its own node.
    for (const char* repository : {"tidemark", "tidemark~", "tidemark+", "_main"}) {
      candidates.push_back(Concat(folder, "/", repository, "/", bazel_output_path));
    }
  }
  // Try the bare name last, because `node` could also be Node.js.
  if (!error) candidates.push_back(own_path.parent_path() / name);
  const auto found = std::ranges::find_if(candidates, IsProgram);
  return found == candidates.end() ? std::nullopt : std::optional(*found);
}

absl::StatusOr<std::string> FindNodeProgram(const std::string& program_flag) {
  // A name without a slash is a program in the current directory, or else in PATH.
  if (!program_flag.empty()) {
    if (program_flag.contains('/')) return WorkspacePath(program_flag);
    return IsProgram(program_flag) ? Concat("./", program_flag) : program_flag;
  }
  if (std::optional<std::string> found = FindOwnProgram("node")) return *found;
  return absl::NotFoundError(
      "the node's program was not found: build it with `bazel build //node`, copy tidemark-node "
      "to the folder of this program, or name another with --node PATH");
}

}  // namespace tidemark
