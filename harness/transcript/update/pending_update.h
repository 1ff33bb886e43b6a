// Pending changes are edits that make a transcript expect what a replay received, saved until the
// user accepts or refuses them. They are stored next to the transcript, or in PendingFolder() if
// that fails (as in Bazel's sandbox).
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_UPDATE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_UPDATE_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {

struct Pending {
  std::string file;                    // the file that stores the changes
  std::string transcript;              // the path of the transcript
  std::string before;                  // the transcript's text when it was replayed
  std::string after;                   // the text with all changes
  std::vector<Warning> warnings = {};  // with the line numbers of `before`
};

// Returns $HARNESS_PENDING_DIR, or a folder of this user in /tmp.
std::string PendingFolder();

// Saves the changes for a later review, and returns their file's path or a file system error.
absl::StatusOr<std::string> KeepPending(const std::string& transcript, std::string_view before,
                                        std::string_view after,
                                        const std::vector<Warning>& warnings = {});
// Deletes the transcript's pending changes, if any.
void ForgetPending(const std::string& transcript);

// Returns the pending changes of all transcripts below `folders`, sorted by path. Also searches
// PendingFolder(); if both places have changes for a transcript, the newer file wins. Skips linked
// folders and unrelated files.
std::vector<Pending> FindPending(const std::vector<std::string>& folders);

// Returns the pending changes of this transcript; nullopt if it has none.
std::optional<Pending> PendingOf(const std::string& transcript);

// Returns the pending changes of the transcripts selected by `name`. Tries `name` as a path, then
// as a file name below `top`, then as part of a path below `top`. An exact match wins even if it
// has no pending changes, so that repeating a command does not select other transcripts. An empty
// name selects everything below `top`.
std::vector<Pending> PendingNamed(const std::string& name, const std::string& top);

// Returns the transcript's current text. Errors: FailedPrecondition if the transcript was edited or
// removed after the changes were saved, or a file system error.
absl::StatusOr<std::string> ReadUnchanged(const Pending& pending);

enum class Decision { kAccept, kRefuse, kSkip };

// Writes the accepted changes into the transcript, and leaves the skipped ones pending. `decisions`
// has one element for each of FindChanges(pending.before, pending.after). Errors: those of
// ReadUnchanged, unless all changes are refused; FailedPrecondition if the transcript would become
// invalid; file system errors.
absl::Status Decide(const Pending& pending, const std::vector<Decision>& decisions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_UPDATE_H_
