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
class VaryingReads {
 public:
  // Adds the reads of one run. The first call must pass the user's original script. `changed` is
  // true if the run differed from its script.
  void Add(const Script& script, const PlaybackResult& played, bool changed);
  // Returns a warning for each read whose value varied, with the line numbers of `script`.
  std::vector<Warning> Warnings(const Script& script) const;

 private:
  // The client, the msg_id, and how often the client has used that msg_id before.
  using Id = std::tuple<std::string, int64_t, size_t>;
  // The value that a read returned, or nullopt if the key was missing or had no value.
  using Value = std::optional<json::Json>;

  bool IsLeftOpen(const Id& id, const Value& value) const;

  bool has_runs_ = false;
  std::map<Id, json::Json> written_;  // the reply bodies that the original script expects
  std::map<Id, Value> first_;
  std::map<Id, Value> other_;
};

// Warns about each fault that was injected while a request was in flight, if that request stayed
// unanswered or now fails. Uses the line numbers of `script`.
std::vector<Warning> OvertakenRequests(const Script& script, const PlaybackResult& played,
                                       const std::vector<Change>& changes);

// Returns the changes that add an expected crash: an `exit` line with a signal or a nonzero status.
// Moved lines do not count.
std::vector<Change> NewCrashes(const std::vector<Change>& changes);

// Warns about a write that was probably sent before a leader was elected. That is assumed if
// `changes` expect error 11 (temporarily unavailable) for it, no `roles` directive precedes it, no
// write succeeded, and the script has no faults or simulated peers.
std::vector<Warning> WritesBeforeElection(const Script& script, const PlaybackResult& played,
                                          const std::vector<Change>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SUSPICIOUS_REPLIES_H_
