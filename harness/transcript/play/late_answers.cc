#include "harness/transcript/play/late_answers.h"

#include <variant>

namespace tidemark::transcript {
namespace {

// Returns whether any request may still be answered. Ignores the requests that the script declares
// `unanswered`.
bool AnswersMayCome(Playback* playback) {
  OpenRequests open = playback->conversation().requests();
  for (const ScriptLine& line : playback->script().lines) {
    const auto* unanswered = std::get_if<Unanswered>(&line.step);
    if (unanswered == nullptr) continue;
    for (const RequestName& name : unanswered->requests) {
      open.Remove({name.src, playback->ValueOf(name.dest), name.msg_id});
    }
  }
  return open.MayBeAnswered();
}

}  // namespace

void AwaitLateAnswers(Playback* playback, GoldenSteps* golden) {
  cluster::World& world = playback->world();
  const Time limit = world.Now() + playback->options().wait;
  golden->TakeUnexpected();
  while (!playback->stopped() && !playback->conversation().peer_spoken_to() &&
         AnswersMayCome(playback) && world.Now() < limit) {
    if (!playback->Check(world.Poll(limit - world.Now()))) return;
    golden->TakeUnexpected();
  }
}

}  // namespace tidemark::transcript
