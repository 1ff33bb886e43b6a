// Finds replies that an update would record as expected, although they probably show a bug in the
// node or the transcript.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SUSPICIOUS_REPLIES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SUSPICIOUS_REPLIES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/player.h"
#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {

// Detects ryw_read requests that return different values in different runs. An update would replace
// such a value by "<any>", which hides stale reads.
class VaryingReadDetector {
 public:
  // Adds the reads of one run. The first call must pass the user's original script.
  // `differs_from_script` is true if the run differed from its script.
  void AddRun(const Script& script, const PlaybackResult& playback_result,
              bool differs_from_script);
  // Returns a warning for each read whose value varied, with the line numbers of `script`.
  std::vector<Warning> Warnings(const Script& script) const;

 private:
  // The client, the msg_id, and how often the client has used that msg_id before.
  using ReadId = std::tuple<std::string, int64_t, size_t>;
  // The value that a read returned, or nullopt if the key was missing or had no value.
  using ReadValue = std::optional<json::Json>;

  bool IsAllowedByScript(const ReadId& id, const ReadValue& value) const;

  bool has_runs_ = false;
  // The reply bodies that the original script expects.
  std::map<ReadId, json::Json> expected_bodies_;
  std::map<ReadId, ReadValue> first_values_;
  std::map<ReadId, ReadValue> differing_values_;
};

// Warns about each fault that was injected while a request was in flight, if that request stayed
// unanswered or now fails. Uses the line numbers of `script`.
std::vector<Warning> WarnOfInterruptedRequests(const Script& script,
                                               const PlaybackResult& playback_result,
                                               const std::vector<LineChange>& changes);

// Returns the changes that add an expected crash: an `exit` line with a signal or a nonzero status.
// Moved lines do not count.
std::vector<LineChange> FindNewCrashes(const std::vector<LineChange>& changes);

// Warns about a write that was probably sent before a leader was elected. That is assumed if
// `changes` expect error 11 (temporarily unavailable) for it, no `roles` directive precedes it, no
// write succeeded, and the script has no faults or simulated peers.
std::vector<Warning> WarnOfWritesBeforeElection(const Script& script,
                                                const PlaybackResult& playback_result,
                                                const std::vector<LineChange>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SUSPICIOUS_REPLIES_H_
