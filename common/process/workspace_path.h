// Resolves the paths that a user types. `bazel run` starts programs in another directory than the
// one in which it was typed.
#ifndef TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_
#define TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_

#include <string>

namespace tidemark {

// Under `bazel run`, changes to the directory in which the command was typed, so that relative
// paths refer to it. Otherwise does nothing.
void ReturnToTypingFolder();

// Returns `path` if it exists; else, under `bazel run`, the path below the top of the source tree.
std::string WorkspacePath(const std::string& path);

// The same for a transcript. Those that golden.bzl names are relative to the top of the source
// tree, even if the directory in which the command was typed has a file with the same relative
// path.
std::string TranscriptPath(const std::string& path);

// The next two return commands that are printed for the user. golden.bzl sets HARNESS_COMMAND and
// GOLDEN_TEST, because a test may belong to another repository and have a node of its own.

// Returns how the user starts this program: "bazel run //harness --" under Bazel, otherwise
// its name.
std::string HarnessCommand();
// Returns how the user updates a transcript. `options`: those to repeat; empty or beginning with a
// space.
std::string UpdateCommand(const std::string& options, const std::string& transcript);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_WORKSPACE_PATH_H_
