// Observes and controls the elections of any Raft implementation without parsing its messages. This
// class knows only who sends to whom and when, and which messages contain the values that the
// harness has written.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTION_CONTROLLER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTION_CONTROLLER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/transcript/checked/heartbeat_observer.h"
#include "harness/transcript/checked/probe_value_tracker.h"
#include "harness/transcript/checked/split_vote.h"
#include "harness/transcript/play/playback.h"
#include "harness/workload/probes.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

// Carries out the transcript steps that concern elections (docs/transcripts.md). The methods return
// DeadlineExceeded if a step cannot be carried out, which does not mean that the nodes have a bug.
// They return Unavailable if the nodes cannot be tested at all.
class ElectionController {
 public:
  // The arguments must outlive this object.
  ElectionController(Playback* playback, workload::Trial* trial, workload::Probes* probes);
  ~ElectionController();

  // Waits for a leader among the nodes in `candidates`, and returns these nodes with the leader
  // first. An empty `candidates` means all nodes.
  absl::StatusOr<std::vector<std::string>> FindRoles(std::vector<std::string> candidates);
  // Returns an error if an initial follower seems to have started an election since FindRoles first
  // identified the leader.
  absl::Status CheckFirstRoles() const;
  void RecordLeader(const std::string& node) { seen_leaders_.insert(node); }
  bool LeaderHasChanged() const { return seen_leaders_.size() > 1; }
  void RecordBurst(const std::string& node, std::vector<std::string> probe_values);

  absl::Status AwaitMessage(const cluster::Link& link, bool only_new);
  // Waits until `node` sends heartbeats as the leader. The first call must name the current leader,
  // and measures the heartbeat interval.
  absl::Status AwaitLeader(const std::string& node);
  // Waits until `node` has stopped sending heartbeats.
  // REQUIRES: an earlier call of AwaitLeader has succeeded.
  absl::Status AwaitStepDown(const std::string& node);
  absl::Status StageSplitVote(const std::string& first, const std::string& second);
  // Returns an error unless the last StageSplitVote, if any, really produced a split vote.
  // REQUIRES: all held messages have been released or dropped.
  absl::Status CheckSplitVote() const;
  absl::Status Elect(const std::string& node);

  // Cuts the link after it has delivered the first `count` writes of the last `burst` directive to
  // the link's sender. If the sender stops replicating those writes before that, cuts the link
  // after its next message.
  void DropAfterWrites(const cluster::Link& link, int64_t count);
  // Like DropAfterWrites, but starts counting writes only after the link's sender has won a new
  // election. If `count` is 0, the link is cut before it delivers any write that is new to the
  // receiver. If writes cannot be recognized in messages, the link is simply cut after the
  // election.
  // REQUIRES: an earlier call of AwaitLeader has succeeded.
  absl::Status DropOnceElected(const cluster::Link& link, int64_t count);

 private:
  class SendObserver;

  void OnMessageArrived(const NetworkTracer::Delivery& message);
  // Returns another node that is sending heartbeats to `node`, or an empty string if there is none.
  std::string FindRivalLeader(const HeartbeatObserver& heartbeats, const std::string& node) const;
  // Waits until `has_won` returns true. `has_won` must be a condition that holds only after `node`
  // has won an election. Fails early if another node wins. On a timeout, the error message is
  // "<node> <failure_text> within <limit>".
  absl::Status AwaitWin(const HeartbeatObserver& heartbeats, const std::string& node,
                        const std::function<bool()>& has_won, const std::string& failure_text);
  void AwaitInFlightHeld(const std::vector<cluster::Link>& links);
  // Delivers the messages that are held on these links, and keeps holding later messages.
  void DeliverHeldMessages(const std::vector<cluster::Link>& links);
  std::vector<std::string> PrepareElectionFor(const std::string& node, const std::string& leader);
  void CutLink(const cluster::Link& link);
  // Schedules a cut of the link. The cut happens once the link has delivered, in order, the writes
  // whose values are listed in `probe_values`. If `probe_values` is empty, the cut follows the next
  // message.
  void ScheduleCut(const cluster::Link& link, std::vector<std::string> probe_values,
                   bool in_new_term);
  bool IsCut(const cluster::Link& link) const { return world_.faults().state().IsCut(link); }
  bool IsDelivering(const cluster::Link& link) const;

  Playback& playback_;
  cluster::World& world_;
  workload::Trial& trial_;
  workload::Probes& probes_;
  const std::vector<std::string> node_names_;
  const Duration election_timeout_;  // the longest wait for an election, except the first
  std::set<std::string> seen_leaders_;
  Duration heartbeat_interval_;  // 0 until measured
  ProbeValueTracker probe_tracker_;
  std::map<cluster::Link, Time> last_arrival_by_link_;
  std::optional<StagedSplitVote> split_vote_;  // the result of the last StageSplitVote
  Time first_roles_at_;
  // The links between followers that were idle just after the first leader was elected. A later
  // message on such a link suggests that another election has begun.
  std::vector<cluster::Link> idle_follower_links_;
  // Set by ScheduleCut. Called with each message that arrives, and returns true if the message's
  // link is to be cut now. Reset to null after the cut.
  std::function<bool(const NetworkTracer::Delivery&)> should_cut_after_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_ELECTION_CONTROLLER_H_
