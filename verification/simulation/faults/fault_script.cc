#include "verification/simulation/faults/fault_script.h"

#include <cstddef>
#include <iterator>
#include <utility>

#include "common/base/assert.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/message_group.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

using How = Stage::How;
using Kind = Stage::Kind;

constexpr int64_t kElectionUs = 3'000 * kMs;

uint32_t DrawSaid(Random* random) {
  constexpr uint32_t kSome[] = {kAppends,           kAppends,    kAppends,
                                kAppends | kChunks, kChunks,     kAppends | kCandidacies,
                                kAnswers,           kAllMessages};
  return kSome[random->Between(0, std::ssize(kSome) - 1)];
}

uint32_t DrawAnswered(Random* random) {
  constexpr uint32_t kSome[] = {
      kAppendAnswers, kAppendAnswers, kAppendAnswers,          kAppendAnswers | kChunkAnswers,
      kVotes,         kQuestions,     kAppendAnswers | kVotes, kAllMessages};
  return kSome[random->Between(0, std::ssize(kSome) - 1)];
}

// Most waits are short; some are long enough for a term to become old.
int64_t DrawWaitUs(Random* random) {
  return random->Between(1, ChancePercent(random, 50) ? 100 : 1'500) * kMs;
}

How DrawDeposition(Random* random) {
  constexpr How kSome[] = {How::kBothWays, How::kBothWays, How::kDeaf, How::kPaused,
                           How::kRestarted};
  return kSome[random->Between(0, std::ssize(kSome) - 1)];
}

Stage DrawStage(Kind kind, Random* random) {
  Stage stage;
  stage.kind = kind;
  switch (kind) {
    case Kind::kHoldSent:
      stage.kinds = DrawSaid(random);
      stage.copies = ChancePercent(random, 50);
      return stage;
    case Kind::kHoldAnswered:
      stage.kinds = DrawAnswered(random);
      stage.copies = ChancePercent(random, 25);
      return stage;
    case Kind::kReleaseSent:
    case Kind::kReleaseAnswered:
      stage.in_order = ChancePercent(random, 60);
      stage.span_us = random->Between(0, 60) * kMs;
      return stage;
    case Kind::kDepose:
      stage.how = DrawDeposition(random);
      stage.span_us = kElectionUs;
      return stage;
    case Kind::kElectTarget:
    case Kind::kElectOther:
      stage.span_us = kElectionUs;
      return stage;
    case Kind::kCutOff:
      stage.how = ChancePercent(random, 70)   ? How::kBothWays
                  : ChancePercent(random, 50) ? How::kDeaf
                                              : How::kMute;
      return stage;
    case Kind::kReconnect:
      return stage;
    case Kind::kWait:
      stage.span_us = DrawWaitUs(random);
      return stage;
    case Kind::kWork:
      stage.span_us = random->Between(5, 120) * kMs;
      return stage;
  }
  TM_ASSERT(false && "every kind is one of these");
  return stage;
}

// The target leads twice, is cut off, and then gets late answers to messages of its first term.
constexpr Kind kTwice[] = {
    Kind::kHoldSent,    Kind::kDepose, Kind::kElectTarget,     Kind::kWait,        Kind::kDepose,
    Kind::kElectTarget, Kind::kWait,   Kind::kHoldAnswered,    Kind::kReleaseSent, Kind::kCutOff,
    Kind::kElectOther,  Kind::kWork,   Kind::kReleaseAnswered, Kind::kWork,
};

std::vector<Kind> DrawOrder(Random* random) {
  std::vector<Kind> order;
  if (ChancePercent(random, 25)) {
    const int64_t many = random->Between(4, 14);
    while (std::ssize(order) < many) {
      order.push_back(static_cast<Kind>(random->Between(0, static_cast<int64_t>(Kind::kWork))));
    }
    return order;
  }
  const bool as_it_is = ChancePercent(random, 60);
  for (const Kind kind : kTwice) {
    if (as_it_is || !ChancePercent(random, 15)) order.push_back(kind);
  }
  if (as_it_is || order.size() < 2) return order;
  const size_t at = static_cast<size_t>(random->Between(0, std::ssize(order) - 2));
  std::swap(order[at], order[at + 1]);
  return order;
}

// Usually as many as a quorum needs besides the target; sometimes any number.
void DrawSlow(int nodes, Random* random, FaultScript* script) {
  const int64_t many = ChancePercent(random, 75) ? nodes / 2 : random->Between(1, nodes - 1);
  for (int64_t left = many; left > 0;) {
    const int node = static_cast<int>(random->Between(0, nodes - 1));
    if (node == script->target || script->slow[static_cast<size_t>(node)]) continue;
    script->slow[static_cast<size_t>(node)] = true;
    --left;
  }
}

}  // namespace

const char* StageName(Kind kind) {
  switch (kind) {
    case Kind::kHoldSent:
      return "some of its messages are held";
    case Kind::kHoldAnswered:
      return "some of the messages to it are held";
    case Kind::kReleaseSent:
      return "its held messages arrive";
    case Kind::kReleaseAnswered:
      return "the held messages to it arrive";
    case Kind::kDepose:
      return "it is deposed";
    case Kind::kElectTarget:
      return "only it may stand for election";
    case Kind::kElectOther:
      return "only the others may stand for election";
    case Kind::kCutOff:
      return "it is cut off";
    case Kind::kReconnect:
      return "it is connected again";
    case Kind::kWait:
      return "time passes";
    case Kind::kWork:
      return "clients read there and write elsewhere";
  }
  return "";
}

FaultScript DrawFaultScript(int nodes, int leader, Random* random) {
  TM_ASSERT(nodes >= 2 && nodes <= kMaxNodes);
  FaultScript script;
  script.target = leader >= 0 && ChancePercent(random, 80)
                      ? leader
                      : static_cast<int>(random->Between(0, nodes - 1));
  DrawSlow(nodes, random, &script);
  for (const Kind kind : DrawOrder(random)) script.stages.push_back(DrawStage(kind, random));
  return script;
}

}  // namespace tidemark::simulation
