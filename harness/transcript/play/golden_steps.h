// Plays the lines of a golden transcript: sends its inputs to the nodes, and compares their output
// with its expected lines.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_GOLDEN_STEPS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_GOLDEN_STEPS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "harness/transcript/play/playback.h"
#include "harness/transcript/play/reply_matcher.h"

namespace tidemark::transcript {

class GoldenSteps {
 public:
  // `playback` must outlive this object.
  explicit GoldenSteps(Playback* playback);

  void PlayStep(const NodeInput& input);
  void PlayStep(const ExpectedLine& expected);
  void PlayStep(const RetryDirective& retry) { retry_duration_ = Duration::Millis(retry.ms); }
  void PlayStep(const InTurnDirective& in_turn) { is_in_turn_ = in_turn.is_enabled; }
  // Call after playing a line outside this class, and pass whether that line was a request. This
  // class does not check for unexpected output between two consecutive requests.
  void set_after_request(bool is_after_request) { is_after_request_ = is_after_request; }

  // Consumes the output that no transcript line expects. Such output is a mismatch, unless the
  // transcript is being updated.
  void ConsumeUnexpectedOutput();
  // Checks for unexpected output and unanswered requests. Call after the last line.
  void FinishScript();

 private:
  // The most recently sent input, kept so that it can be sent again.
  struct SentInput {
    size_t line = 0;
    std::string node;
    std::string bytes;
    bool is_message = false;
    std::optional<RequestId> request;
    Time retry_until;
  };

  struct LastRequest {
    size_t line = 0;
    size_t number = 0;  // the request's number in PendingRequests
  };

  void AwaitPreviousReply(const std::string& client, const std::string& bytes);
  void SendLastInput();
  bool MaybeResendRequest(size_t line, const ReceivedOutput& output);

  void CompareGroup(const std::vector<size_t>& group);
  std::vector<size_t> MatchLinesToOutputs(const std::vector<size_t>& group,
                                          const std::vector<ReceivedOutput>& received_outputs);
  bool NeedsMessage(size_t line);
  std::optional<ReceivedOutput> AwaitNextOutput(size_t line,
                                                std::vector<ReceivedOutput>* unrelated_outputs);
  void AwaitDisplacedMessage(size_t line);
  bool AwaitLineUntil(size_t line, const std::function<bool()>& has_arrived);
  void OnUnexpectedOutput(const ReceivedOutput& output);
  void OnLineMissing(size_t line);
  void OnOutputDiffers(Mismatch::Kind kind, size_t line, const ReceivedOutput& output);
  void CheckAllAnswered();
  bool HadNoTimeForReply(const SentRequest& request) const;
  void CheckStayUnanswered(const std::vector<SentRequest>& requests);

  Playback& playback_;
  const Script& script_;
  const PlayOptions& options_;
  MessageLog& message_log_;
  // Set only with PlayOptions::continues_after_mismatch, as in an update.
  std::optional<ReplyMatcher> reply_matcher_;
  Duration retry_duration_;  // how long to retry the next input; set by `retry_ms`
  SentInput last_input_;
  bool is_after_request_ = false;
  bool is_in_turn_;
  // These two are set only during an update with the real clock.
  std::map<size_t, size_t> request_by_reply_;  // ReplyPairing::request_by_reply
  int timeout_count_ = 0;  // how many lines have waited for the full time in vain
  // The last line that may let time pass. An input counts once it has waited for its turn.
  size_t last_waiting_line_ = 0;
  // The expected lines of the current `any_order` group so far.
  std::vector<size_t> any_order_group_;
  // For each client, its last request. Requests that the history checker judges are not recorded
  // here.
  std::map<std::string, LastRequest> last_request_by_client_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_GOLDEN_STEPS_H_
