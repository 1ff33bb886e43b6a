// Resolves the paths that a user types. `bazel run` starts programs in another directory than the
// one in which it was typed.
#ifndef TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_
#define TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_

#include <string>

namespace tidemark {

// Under `bazel run`, changes to the directory in which the command was typed, so that relative
// paths refer to it. Otherwise does nothing.
void ReturnToTypingFolder();

// Returns `path` if it exists. Otherwise, under `bazel run`, resolves it relative to the workspace
// root.
std::string WorkspacePath(const std::string& path);

// Like WorkspacePath, but for a transcript (a file of requests and expected replies). A transcript
// that the Bazel test rule (golden.bzl) names is looked up in the workspace root first.
std::string TranscriptPath(const std::string& path);

// The next two functions return commands to print for the user. The Bazel test rule (golden.bzl)
// customizes them through HARNESS_COMMAND and GOLDEN_TEST, because a test may belong to another
// repository with its own node program.

// Returns how the user starts this program: "bazel run //harness --" under Bazel, otherwise
// its name.
std::string HarnessCommand();
// Returns the command that updates a transcript's expected replies. `options` are flags to include,
// and must be empty or begin with a space.
std::string UpdateCommand(const std::string& options, const std::string& transcript);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_
