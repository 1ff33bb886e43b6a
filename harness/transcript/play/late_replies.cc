#include "harness/transcript/play/late_replies.h"

#include <map>
#include <variant>
#include <vector>

namespace tidemark::transcript {
namespace {

// Returns the numbers of the open requests, without those that the script declares `unanswered`.
std::vector<size_t> AwaitedRequests(Playback* playback) {
  std::map<RequestName, size_t> excused;
  const std::vector<ScriptLine>& lines = playback->script().lines;
  for (size_t i = 0; i < lines.size() && !playback->stopped(); ++i) {
    const auto* unanswered = std::get_if<Unanswered>(&lines[i].step);
    if (unanswered == nullptr) continue;
    playback->set_line(i);  // ValueOf fails at this line if a role has no value
    for (const RequestName& name : unanswered->requests)
      ++excused[{name.src, playback->ValueOf(name.dest), name.msg_id}];
  }
  if (!playback->stopped()) playback->set_line(lines.size());
  const std::map<size_t, Request>& open = playback->conversation().requests().all();
  std::map<RequestName, size_t> left;
  for (const auto& [number, request] : open) {
    size_t& excuses = excused[request.name];
    if (!request.lost) ++left[request.name];
    if (request.lost && excuses > 0) --excuses;
  }
  // If several open requests share a client, node and msg_id, replies go to the oldest first. So
  // treat the newest ones as the `unanswered` ones.
  std::vector<size_t> awaited;
  for (const auto& [number, request] : open) {
    if (!request.lost && left[request.name]-- > excused[request.name]) awaited.push_back(number);
  }
  return awaited;
}

}  // namespace

void AwaitLateAnswers(Playback* playback, GoldenSteps* golden) {
  cluster::World& world = playback->world();
  const Time limit = world.Now() + playback->options().wait;
  golden->TakeUnexpected();
  if (playback->stopped() || playback->conversation().peer_spoken_to()) return;
  std::vector<size_t> awaited = AwaitedRequests(playback);
  const auto answers_may_come = [&] {
    const OpenRequests& requests = playback->conversation().requests();
    while (!awaited.empty() && !requests.MayBeAnswered(awaited.back())) awaited.pop_back();
    return !awaited.empty();
  };
  while (!playback->stopped() && !playback->conversation().peer_spoken_to() && answers_may_come() &&
         world.Now() < limit) {
    if (!playback->Check(world.Poll(limit - world.Now()))) return;
    golden->TakeUnexpected();
  }
}

}  // namespace tidemark::transcript
