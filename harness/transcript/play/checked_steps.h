// Plays the transcript steps that work with any correct implementation: steps that wait for an
// event in the cluster, and requests whose replies are judged by the history checker. Also decides
// what happens if such a step cannot be carried out.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_CHECKED_STEPS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_CHECKED_STEPS_H_

#include <deque>
#include <optional>

#include "absl/status/status.h"
#include "harness/transcript/checked/client_driver.h"
#include "harness/transcript/play/playback.h"

namespace tidemark::transcript {

class CheckedSteps {
 public:
  // `playback` must outlive this object.
  explicit CheckedSteps(Playback* playback) : play_(*playback) {}

  // REQUIRES, for each of these: the cluster has been created (Playback::has_world).
  void Do(const CheckedRequest& request);
  void Do(const Burst& burst);
  void Do(const DropAfterWrites& step);
  void Do(const Await& await);
  void Do(const AwaitLeader& await);
  void Do(const AwaitStepDown& await);
  void Do(const SplitVote& split);
  void Do(const Elect& elect);
  void Do(const IfServed& condition);
  void Do(const Roles& roles);
  void Do(const ReadBack& read_back);
  void Pass(Duration span) { checker().trial().Pass(span); }

  // Returns whether to skip the line, because an earlier step could not be carried out or an
  // `if_served` condition was false. {"read_back": true} is never skipped.
  bool Skips(const ScriptLine& line) const;
  // Call before each fault. Before the first one, may check that the leader has not changed.
  void BeforeFault();
  void AwaitReplies();
  // A correct node may refuse a transcript's reads. The writes are then read back, so that the
  // checker has something to judge. Call after the last line.
  void ReadBackIfNoReadWasServed();
  // Stops the playback if a reply is wrong. The mismatch is recorded later, by Finish.
  void Judge();
  // Runs the history checker and records its result. Call last, even if the replay stopped early.
  void Finish();
  // Adds warnings if the history checker could not have found a stale read. Call after Finish, if
  // the script has passed.
  void Warn();
  // Whether later lines are being skipped (see Skips).
  bool skips() const { return skips_; }

 private:
  Checker& checker();
  void EndFaults();
  void NoteSilence(const std::deque<workload::Call>& calls);
  void WarnOfSkippedChecks(const IfServed& condition);
  // If `status` is an error, reports the failed step (see CarriedOut), and skips all later steps
  // except {"read_back": true}.
  void Require(const absl::Status& status) { skips_ |= !CarriedOut(status); }
  bool CarriedOut(const absl::Status& status);

  Playback& play_;
  std::optional<Checker> checker_;  // created when a step first needs it
  bool skips_ = false;
  bool had_fault_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_CHECKED_STEPS_H_
