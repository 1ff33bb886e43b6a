// Finds, reads and writes transcript files.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_FILES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_FILES_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/text/atomic_file.h"

namespace tidemark::transcript {

// Returns the path of the file or folder that the user has named. The name may lack ".jsonl".
std::string PathNamed(const std::string& name);

// Returns whether the first line of the file is a message or a directive.
bool BeginsLikeTranscript(const std::string& path);

struct LeftOut {
  std::string path;
  std::string why;  // with a remedy
};

// Returns the given files, and all *.jsonl at any depth of the given directories, sorted by name.
// Leaves out what macOS and Emacs keep beside a file. Adds each other file that seems to be a
// transcript to `left_out`, which may be null. Errors: NotFound.
absl::StatusOr<std::vector<std::string>> FindTranscripts(const std::vector<std::string>& paths,
                                                         std::vector<LeftOut>* left_out = nullptr);

// To be called before `output`, a file or a folder, is written or removed. It may be empty. Errors:
// InvalidArgument if it is one of the files `inputs` under any name, or contains one.
absl::Status CheckSparesInputs(const std::string& output, const std::vector<std::string>& inputs);

// Returns at most the last `lines` lines of a file; empty if there is no such file.
std::string TailOf(const std::string& path, int lines);

using tidemark::WriteFileAtomically;

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_FILES_H_
