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
std::string ResolveTranscriptPath(const std::string& name);

// Returns whether the file's first non-empty line is a message or a directive.
bool BeginsLikeTranscript(const std::string& path);

struct SkippedFile {
  std::string path;
  std::string reason;  // why the file was skipped, and how to fix that
};

// Returns the given files, and all *.jsonl below the given directories, sorted by name within each
// directory. Ignores macOS and Emacs helper files, and linked folders named bazel-*. Adds skipped
// files that look like transcripts to `skipped_files`, which may be null. Errors: NotFound.
absl::StatusOr<std::vector<std::string>> FindTranscripts(
    const std::vector<std::string>& paths, std::vector<SkippedFile>* skipped_files = nullptr);

// Returns InvalidArgument if `output` is one of the files `inputs` under any name, or is a folder
// that contains one. Call before writing or removing `output`, which may be "".
absl::Status CheckNoInputOverwritten(const std::string& output,
                                     const std::vector<std::string>& inputs);

// Like CheckNoInputOverwritten, for a page, picture or JUnit file. Also refuses an existing file
// that is named like a transcript or a history: in `--report *.jsonl`, the first file is the flag's
// value.
absl::Status CheckReportPath(const std::string& report_path,
                             const std::vector<std::string>& inputs);

// Returns at most the last 256 KiB of a file, beginning with a whole line if there is one; empty if
// there is no such file.
std::string ReadLastBytes(const std::string& path);

// Returns at most the last `max_lines` lines of a file; empty if there is no such file.
std::string ReadLastLines(const std::string& path, int max_lines);

using tidemark::WriteFileAtomically;

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_FILES_H_
