#include "harness/transcript/play/late_replies.h"

#include <map>
#include <variant>
#include <vector>

namespace tidemark::transcript {
namespace {

// Returns the numbers of the pending requests, without those that the script declares `unanswered`.
std::vector<size_t> AwaitedRequests(Playback* playback) {
  std::map<RequestId, size_t> excused_counts;
  const std::vector<ScriptLine>& lines = playback->script().lines;
  for (size_t i = 0; i < lines.size() && !playback->is_stopped(); ++i) {
    const auto* unanswered = std::get_if<UnansweredDirective>(&lines[i].step);
    if (unanswered == nullptr) continue;
    playback->set_line_index(i);  // ResolveNode fails at this line if a role has no value
    for (const RequestId& request_id : unanswered->requests) {
      ++excused_counts[{request_id.src, playback->ResolveNode(request_id.dest), request_id.msg_id}];
    }
  }
  if (!playback->is_stopped()) playback->set_line_index(lines.size());
  const std::map<size_t, SentRequest>& pending_requests =
      playback->message_log().requests().by_number();
  std::map<RequestId, size_t> remaining_counts;
  for (const auto& [number, request] : pending_requests) {
    size_t& excused_count = excused_counts[request.id];
    if (!request.is_lost) ++remaining_counts[request.id];
    if (request.is_lost && excused_count > 0) --excused_count;
  }
  // If several pending requests share a client, node and msg_id, replies go to the oldest first. So
  // treat the newest ones as the `unanswered` ones.
  std::vector<size_t> awaited_numbers;
  for (const auto& [number, request] : pending_requests) {
    if (!request.is_lost && remaining_counts[request.id]-- > excused_counts[request.id]) {
      awaited_numbers.push_back(number);
    }
  }
  return awaited_numbers;
}

}  // namespace

void AwaitLateReplies(Playback* playback, GoldenSteps* golden_steps) {
  cluster::World& world = playback->world();
  const Time deadline = world.Now() + playback->options().line_timeout;
  golden_steps->ConsumeUnexpectedOutput();
  if (playback->is_stopped() || playback->message_log().has_sent_to_simulated_peer()) return;
  std::vector<size_t> awaited_numbers = AwaitedRequests(playback);
  const auto replies_may_come = [&] {
    const PendingRequests& requests = playback->message_log().requests();
    while (!awaited_numbers.empty() && !requests.MayBeAnswered(awaited_numbers.back())) {
      awaited_numbers.pop_back();
    }
    return !awaited_numbers.empty();
  };
  while (!playback->is_stopped() && !playback->message_log().has_sent_to_simulated_peer() &&
         replies_may_come() && world.Now() < deadline) {
    if (!playback->StopOnError(world.AwaitOutput(deadline - world.Now()))) return;
    golden_steps->ConsumeUnexpectedOutput();
  }
}

}  // namespace tidemark::transcript
