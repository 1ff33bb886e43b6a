// Finds what an update would write down although it is probably a bug, or a mistake in the
// transcript.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_DOUBTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_DOUBTS_H_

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

// Compares what each ryw_read returns in several runs. An update leaves a value open that varies,
// and the transcript then passes with a stale one.
class VaryingReads {
 public:
  // To be called for each run. The first script must be the one that the user wrote. `changed`: the
  // run differed from what its script expected.
  void Add(const Script& script, const Played& played, bool changed);
  // `script` is any version of the transcript, and gives the line numbers.
  std::vector<Warning> Warnings(const Script& script) const;

 private:
  // The client, the msg_id, and how often the client has used that msg_id before.
  using Id = std::tuple<std::string, int64_t, size_t>;
  // nullopt: the reply says that the key is missing, or has no value.
  using Value = std::optional<json::Json>;

  bool IsLeftOpen(const Id& id, const Value& value) const;

  bool has_runs_ = false;
  std::map<Id, json::Json> written_;  // the bodies that the user's version expects
  std::map<Id, Value> first_;
  std::map<Id, Value> other_;
};

// Warns of each fault that came before the answer to a request, if that request has no answer, or
// one of the changes expects an error for it. The line numbers are those of `script`.
std::vector<Warning> OvertakenRequests(const Script& script, const Played& played,
                                       const std::vector<Change>& changes);

// Returns the changes that add an `exit` line whose status is not 0. A line that only moves is not
// new.
std::vector<Change> NewCrashes(const std::vector<Change>& changes);

// Warns if the changes expect "try again" for a write, and no write is served although nothing in
// the script hinders the nodes. They have then probably not elected their first leader yet.
std::vector<Warning> WritesBeforeElection(const Script& script, const Played& played,
                                          const std::vector<Change>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_DOUBTS_H_
