// Watches and steers the elections of any Raft from outside. This class knows who sends to whom and
// when, and in which messages the harness's own writes show, but not what a message means.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTIONS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/transcript/checked/heartbeats.h"
#include "harness/transcript/checked/split.h"
#include "harness/transcript/checked/write_marks.h"
#include "harness/transcript/play/playback.h"
#include "harness/workload/probes.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

// docs/transcripts.md describes the steps. Errors: DeadlineExceeded if a step cannot be carried
// out, which is no fault of the nodes. Unavailable if the nodes cannot be tested.
class Elections {
 public:
  // All must outlive this object.
  Elections(Playback* playback, workload::Trial* trial, workload::Probes* probes);
  ~Elections();

  // Returns the group with its leader first. An empty group stands for all nodes.
  absl::StatusOr<std::vector<std::string>> FindRoles(std::vector<std::string> group);
  // An error if a follower of the first FindRoles has been a candidate since then.
  absl::Status CheckFirstRoles() const;
  void NoteLeader(const std::string& node) { leaders_.insert(node); }
  bool LeaderHasChanged() const { return leaders_.size() > 1; }
  void NoteBurst(const std::string& node, std::vector<std::string> marks);

  absl::Status AwaitMessage(const cluster::Link& link, bool only_new);
  // The first call measures the interval of the heartbeats.
  absl::Status AwaitLeader(const std::string& node);
  // REQUIRES: an AwaitLeader has succeeded.
  absl::Status AwaitStepDown(const std::string& node);
  absl::Status SplitVote(const std::string& one, const std::string& other);
  // Checks the last SplitVote. REQUIRES: no message is held any more.
  absl::Status CheckSplitVote() const;
  absl::Status Elect(const std::string& node);

  // Waits until the link has delivered the first `count` writes of its sender's last burst, and
  // cuts it at that moment. If its messages stop showing that burst, cuts it after the next one.
  void DropAfterWrites(const cluster::Link& link, int64_t count);
  // Like DropAfterWrites, but in a new term of the sender. With a `count` of 0, the link delivers
  // no new write.
  // REQUIRES: an AwaitLeader has succeeded.
  absl::Status DropOnceElected(const cluster::Link& link, int64_t count);

 private:
  class Watch;

  void Arrived(const Tracer::Delivery& message);
  // Returns the node other than `node` whose heartbeats reach `node`; empty if there is none.
  std::string Rival(const Heartbeats& heartbeats, const std::string& node) const;
  // Waits until `done`, for which `node` must win an election. `what` ends the text of a timeout.
  absl::Status AwaitWin(const Heartbeats& heartbeats, const std::string& node,
                        const std::function<bool()>& done, const std::string& what);
  void AwaitHeld(const std::vector<cluster::Link>& links);
  // Delivers what has been sent on these held links, and holds later messages.
  void LetThrough(const std::vector<cluster::Link>& links);
  std::vector<std::string> Favour(const std::string& node, const std::string& leader);
  void Cut(const cluster::Link& link);
  // Cuts the link when it has delivered these marks in their order, or else the next message.
  void CutAfter(const cluster::Link& link, std::vector<std::string> marks, bool in_new_term);
  bool IsCut(const cluster::Link& link) const { return world_.faults().state().IsCut(link); }
  bool IsOpen(const cluster::Link& link) const;

  Playback& play_;
  cluster::World& world_;
  workload::Trial& trial_;
  workload::Probes& probes_;
  const std::vector<std::string> names_;
  const Duration limit_;           // the longest wait for an election
  std::set<std::string> leaders_;  // so far
  Duration interval_;              // of a leader's heartbeats; 0 until measured
  WriteMarks marks_;
  std::map<cluster::Link, Time> last_arrival_;
  std::optional<Split> split_;  // of the last SplitVote
  Time first_roles_at_;
  std::vector<cluster::Link> unused_links_;  // between the first followers
  // Set by CutAfter. Is called with each message that arrives on a link, and is null once that link
  // is cut.
  std::function<bool(const Tracer::Delivery&)> cuts_after_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTIONS_H_
