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

struct PendingUpdate {
  std::string pending_path;  // the file that stores the changes
  std::string transcript_path;
  std::string old_text;                // the transcript's text when it was replayed
  std::string new_text;                // the text with all changes
  std::vector<Warning> warnings = {};  // with the line numbers of `old_text`
};

// Returns $HARNESS_PENDING_DIR, or a folder of this user in /tmp.
std::string PendingFolder();

// Saves the changes for a later review, and returns their file's path or a file system error.
absl::StatusOr<std::string> SavePendingUpdate(const std::string& transcript_path,
                                              std::string_view old_text, std::string_view new_text,
                                              const std::vector<Warning>& warnings = {});
// Deletes the transcript's pending changes, if any.
void DeletePendingUpdate(const std::string& transcript_path);

// Returns the pending changes of all transcripts below `folders`, sorted by path. Also searches
// PendingFolder(); if both places have changes for a transcript, the newer file wins. Skips linked
// folders and unrelated files.
std::vector<PendingUpdate> FindPendingUpdates(const std::vector<std::string>& folders);

// Returns the pending changes of this transcript; nullopt if it has none.
std::optional<PendingUpdate> LoadPendingUpdate(const std::string& transcript_path);

// Returns the pending changes of the transcripts selected by `name`. Tries `name` as a path, then
// as a file name below `root`, then as part of a path below `root`. An exact match wins even if it
// has no pending changes, so that repeating a command does not select other transcripts. An empty
// name selects everything below `root`.
std::vector<PendingUpdate> FindPendingUpdatesByName(const std::string& name,
                                                    const std::string& root);

// Returns the transcript's current text. Errors: FailedPrecondition if the transcript was edited or
// removed after the changes were saved, or a file system error.
absl::StatusOr<std::string> ReadTranscriptIfUnchanged(const PendingUpdate& pending);

enum class Decision { kAccept, kRefuse, kSkip };

// Writes the accepted changes into the transcript, and leaves the skipped ones pending. `decisions`
// has one element for each of FindChanges(pending.old_text, pending.new_text). Errors: those of
// ReadTranscriptIfUnchanged, unless all changes are refused; FailedPrecondition if the transcript
// would become invalid; file system errors.
absl::Status ApplyDecisions(const PendingUpdate& pending, const std::vector<Decision>& decisions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_UPDATE_H_
