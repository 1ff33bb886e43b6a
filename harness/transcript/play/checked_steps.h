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
  explicit CheckedSteps(Playback* playback) : playback_(*playback) {}

  // REQUIRES, for each of these: the cluster has been created (Playback::has_world).
  void PlayStep(const CheckedRequest& request);
  void PlayStep(const BurstDirective& burst);
  void PlayStep(const DropAfterWritesDirective& step);
  void PlayStep(const AwaitDirective& await);
  void PlayStep(const AwaitLeaderDirective& await);
  void PlayStep(const AwaitStepDownDirective& await);
  void PlayStep(const SplitVoteDirective& split);
  void PlayStep(const ElectDirective& elect);
  void PlayStep(const IfServedDirective& condition);
  void PlayStep(const RolesDirective& roles);
  void PlayStep(const ReadBackDirective& read_back);
  void AdvanceTime(Duration duration) { client_driver().trial().AdvanceTime(duration); }

  // Returns whether to skip the line, because an earlier step could not be carried out or an
  // `if_served` condition was false. {"read_back": true} is never skipped.
  bool ShouldSkip(const ScriptLine& line) const;
  // Call before each fault. Before the first one, may check that the leader has not changed.
  void BeforeFault();
  void AwaitReplies();
  // A correct node may refuse a transcript's reads. The writes are then read back, so that the
  // checker has something to judge. Call after the last line.
  void ReadBackIfNoReadWasServed();
  // Stops the playback if a reply is wrong. The mismatch is recorded later, by Finish.
  void StopIfViolated();
  // Runs the history checker and records its result. Call last, even if the replay stopped early.
  void Finish();
  // Adds warnings if the history checker could not have found a stale read. Call after Finish, if
  // the script has passed.
  void AddWarnings();
  // Whether later lines are being skipped (see ShouldSkip).
  bool is_skipping() const { return is_skipping_; }

 private:
  ClientDriver& client_driver();
  void EndFaults();
  void RecordUnansweredCalls(const std::deque<workload::Call>& calls);
  void WarnOfSkippedChecks(const IfServedDirective& condition);
  // If `status` is an error, reports the failed step (see CheckStepResult), and skips all later
  // steps except {"read_back": true}.
  void SkipRestOnError(const absl::Status& status) { is_skipping_ |= !CheckStepResult(status); }
  bool CheckStepResult(const absl::Status& status);

  Playback& playback_;
  std::optional<ClientDriver> client_driver_;  // created when a step first needs it
  bool is_skipping_ = false;
  bool had_fault_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_CHECKED_STEPS_H_
