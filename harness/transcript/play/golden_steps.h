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

  void Do(const Input& input);
  void Do(const Expected& expected);
  void Do(const RetryMs& retry) { retry_for_ = Duration::Millis(retry.ms); }
  void Do(const InTurn& in_turn) { in_turn_ = in_turn.on; }
  // Call after playing a line outside this class, and pass whether that line was a request. This
  // class does not check for unexpected output between two consecutive requests.
  void set_after_request(bool after) { after_request_ = after; }

  // Consumes the output that no transcript line expects. Such output is a mismatch, unless the
  // transcript is being updated.
  void TakeUnexpected();
  // Checks for unexpected output and unanswered requests. Call after the last line.
  void End();

 private:
  // The most recently sent input, kept so that it can be sent again.
  struct Sent {
    size_t line = 0;
    std::string node;
    std::string bytes;
    bool is_message = false;
    std::optional<RequestName> request;
    Time retry_until;
  };

  struct LastRequest {
    size_t line = 0;
    size_t number = 0;  // the request's number in OpenRequests
  };

  void AwaitTurn(const std::string& client, const std::string& bytes);
  void Send();
  bool Retries(size_t line, const Arrival& arrival);

  void CompareGroup(const std::vector<size_t>& group);
  std::vector<size_t> PairUp(const std::vector<size_t>& group, const std::vector<Arrival>& taken);
  bool NeedsMessage(size_t line);
  std::optional<Arrival> Next(size_t line, std::vector<Arrival>* others);
  void AwaitOwnMessage(size_t line);
  bool AwaitFor(size_t line, const std::function<bool()>& has_come);
  void Unexpected(const Arrival& arrival);
  void Missing(size_t line);
  void Differ(Mismatch::Kind kind, size_t line, const Arrival& arrival);
  void CheckAnswers();
  bool HadNoTime(const Request& request) const;
  void CheckSilence(const std::vector<Request>& requests);

  Playback& play_;
  const Script& script_;
  const PlayOptions& options_;
  Conversation& conversation_;
  std::optional<OwnReplies> own_replies_;  // set only with PlayOptions::tolerant, as in an update
  Duration retry_for_;                     // how long to retry the next input; set by `retry_ms`
  Sent sent_;
  bool after_request_ = false;
  bool in_turn_;
  // These two are set only during an update with the real clock.
  std::map<size_t, size_t> requests_;  // Pairing::requests
  int timeouts_ = 0;                   // how many lines have waited for the full time in vain
  // The last line that may let time pass. An input counts once it has waited for its turn.
  size_t last_wait_ = 0;
  std::vector<size_t> group_;  // the expected lines of the current `any_order` group so far
  // For each client, its last request. Requests that the history checker judges are not recorded
  // here.
  std::map<std::string, LastRequest> last_request_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_GOLDEN_STEPS_H_
