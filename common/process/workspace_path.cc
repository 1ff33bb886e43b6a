#include "common/process/workspace_path.h"

#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "common/base/concat.h"
#include "common/process/names.h"
#include "common/text/shell_word.h"

namespace tidemark {

namespace fs = std::filesystem;

void ReturnToTypingFolder() {
  std::error_code ignored;
  if (const char* folder = std::getenv("BUILD_WORKING_DIRECTORY")) {
    fs::current_path(folder, ignored);
  }
}

std::string WorkspacePath(const std::string& path) {
  std::error_code error;
  const char* workspace = std::getenv("BUILD_WORKSPACE_DIRECTORY");
  if (workspace == nullptr || fs::exists(path, error) || error) return path;
  return fs::path(workspace) / path;
}

std::string TranscriptPath(const std::string& path) {
  std::error_code error;
  const char* workspace = std::getenv("BUILD_WORKSPACE_DIRECTORY");
  if (workspace == nullptr || std::getenv("GOLDEN_TEST") == nullptr) return WorkspacePath(path);
  const fs::path in_workspace = fs::path(workspace) / path;
  // Prefer the path as given, which is shorter, unless it names a different file.
  const bool from_here =
      !fs::exists(in_workspace, error) || fs::equivalent(path, in_workspace, error);
  return from_here ? path : in_workspace.string();
}

std::string HarnessCommand() {
  if (const char* command = std::getenv("HARNESS_COMMAND")) return command;
  const bool under_bazel =
      std::getenv("BUILD_WORKSPACE_DIRECTORY") != nullptr || std::getenv("TEST_SRCDIR") != nullptr;
  return under_bazel ? "bazel run //harness --" : NameOf(Program::kHarness);
}

std::string UpdateCommand(const std::string& options, const std::string& transcript) {
  if (const char* test = std::getenv("GOLDEN_TEST")) {
    return Concat("bazel run ", ShellWord(test), " -- --update");
  }
  return Concat(HarnessCommand(), " replay --update", options, " ", ShellPath(transcript));
}

}  // namespace tidemark
