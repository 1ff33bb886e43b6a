// Pending changes: what a transcript would have to expect to pass, until somebody accepts or
// refuses it. They are kept in a file beside the transcript, or, if that folder cannot be written
// (as in Bazel's sandbox), in PendingFolder().
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_H_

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
  std::string file;                    // where the changes are kept
  std::string transcript;              // the path of the transcript
  std::string before;                  // its text when it was replayed
  std::string after;                   // the text with all changes
  std::vector<Warning> warnings = {};  // of the replay, by the lines of `before`
};

// Returns $HARNESS_PENDING_DIR, or a folder of this user in /tmp.
std::string PendingFolder();

// Keeps changes for later, and returns the path of their file. Errors: what the system reports.
absl::StatusOr<std::string> KeepPending(const std::string& transcript, std::string_view before,
                                        std::string_view after,
                                        const std::vector<Warning>& warnings = {});
// Removes the changes of a transcript, if there are any.
void ForgetPending(const std::string& transcript);

// Returns all pending changes of transcripts below these folders, in the order of their paths. Also
// finds those that are kept in PendingFolder(). If a transcript has some in both places, the newer
// ones count. Symbolic links are not followed. Files that are no pending changes are left out.
std::vector<Pending> FindPending(const std::vector<std::string>& folders);

// Returns the pending changes of this transcript; nullopt if it has none.
std::optional<Pending> PendingOf(const std::string& transcript);

// Returns the pending changes of the transcripts that `name` means. It is the path of a transcript
// or of a folder with transcripts, or else the file name of transcripts below `top`, or else a part
// of their path below `top`. Transcripts without changes count too, so a name means the same after
// its changes have been accepted. An empty name means all below `top`.
std::vector<Pending> PendingNamed(const std::string& name, const std::string& top);

// Returns the text of the transcript if the changes still fit it. Errors: FailedPrecondition if
// the transcript has been changed or removed since; what the system reports.
absl::StatusOr<std::string> ReadUnchanged(const Pending& pending);

enum class Decision { kAccept, kRefuse, kSkip };

// Writes the accepted changes into the transcript and keeps those that were skipped. There is one
// decision for each of FindChanges(pending.before, pending.after). Errors: those of ReadUnchanged,
// unless all changes are refused; FailedPrecondition if the transcript would become invalid; what
// the system reports.
absl::Status Decide(const Pending& pending, const std::vector<Decision>& decisions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_PENDING_H_
