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

using Method = Stage::DisruptionMethod;
using Kind = Stage::Kind;

constexpr int64_t kMaxElectionUs = 3'000 * kMillisecondUs;

uint32_t DrawOutgoingGroups(Random* random) {
  constexpr uint32_t kChoices[] = {kAppends,        kAppends,
                                   kAppends,        kAppends | kSnapshotChunks,
                                   kSnapshotChunks, kAppends | kVoteRequests,
                                   kPeerReplies,    kAllMessages};
  return kChoices[random->Between(0, std::ssize(kChoices) - 1)];
}

uint32_t DrawIncomingGroups(Random* random) {
  constexpr uint32_t kChoices[] = {
      kAppendReplies, kAppendReplies, kAppendReplies,          kAppendReplies | kSnapshotReplies,
      kVotes,         kPeerRequests,  kAppendReplies | kVotes, kAllMessages};
  return kChoices[random->Between(0, std::ssize(kChoices) - 1)];
}

// Most waits are short; some are long enough for a term to become old.
int64_t DrawWaitUs(Random* random) {
  return random->Between(1, ChancePercent(random, 50) ? 100 : 1'500) * kMillisecondUs;
}

Method DrawDeposeMethod(Random* random) {
  constexpr Method kChoices[] = {Method::kCutBothWays, Method::kCutBothWays, Method::kCutIncoming,
                                 Method::kPause, Method::kRestart};
  return kChoices[random->Between(0, std::ssize(kChoices) - 1)];
}

Stage DrawStage(Kind kind, Random* random) {
  Stage stage;
  stage.kind = kind;
  switch (kind) {
    case Kind::kHoldOutgoing:
      stage.message_groups = DrawOutgoingGroups(random);
      stage.also_delivers = ChancePercent(random, 50);
      return stage;
    case Kind::kHoldIncoming:
      stage.message_groups = DrawIncomingGroups(random);
      stage.also_delivers = ChancePercent(random, 25);
      return stage;
    case Kind::kReleaseOutgoing:
    case Kind::kReleaseIncoming:
      stage.in_order = ChancePercent(random, 60);
      stage.duration_us = random->Between(0, 60) * kMillisecondUs;
      return stage;
    case Kind::kDepose:
      stage.method = DrawDeposeMethod(random);
      stage.duration_us = kMaxElectionUs;
      return stage;
    case Kind::kElectTarget:
    case Kind::kElectOther:
      stage.duration_us = kMaxElectionUs;
      return stage;
    case Kind::kCutOff:
      stage.method = ChancePercent(random, 70)   ? Method::kCutBothWays
                     : ChancePercent(random, 50) ? Method::kCutIncoming
                                                 : Method::kCutOutgoing;
      return stage;
    case Kind::kReconnect:
      return stage;
    case Kind::kWait:
      stage.duration_us = DrawWaitUs(random);
      return stage;
    case Kind::kSendRequests:
      stage.duration_us = random->Between(5, 120) * kMillisecondUs;
      return stage;
  }
  TM_ASSERT(false && "every kind is one of these");
  return stage;
}

// The target leads twice, is cut off, and then gets late answers to messages of its first term.
constexpr Kind kLeadTwiceScript[] = {
    Kind::kHoldOutgoing,    Kind::kDepose,       Kind::kElectTarget, Kind::kWait,
    Kind::kDepose,          Kind::kElectTarget,  Kind::kWait,        Kind::kHoldIncoming,
    Kind::kReleaseOutgoing, Kind::kCutOff,       Kind::kElectOther,  Kind::kSendRequests,
    Kind::kReleaseIncoming, Kind::kSendRequests,
};

std::vector<Kind> DrawStageOrder(Random* random) {
  std::vector<Kind> order;
  if (ChancePercent(random, 25)) {
    const int64_t count = random->Between(4, 14);
    while (std::ssize(order) < count) {
      order.push_back(
          static_cast<Kind>(random->Between(0, static_cast<int64_t>(Kind::kSendRequests))));
    }
    return order;
  }
  const bool is_unmodified = ChancePercent(random, 60);
  for (const Kind kind : kLeadTwiceScript) {
    if (is_unmodified || !ChancePercent(random, 15)) order.push_back(kind);
  }
  if (is_unmodified || order.size() < 2) return order;
  const size_t index = static_cast<size_t>(random->Between(0, std::ssize(order) - 2));
  std::swap(order[index], order[index + 1]);
  return order;
}

// Usually as many as a quorum needs besides the target; sometimes any number.
void DrawSlowNodes(int node_count, Random* random, FaultScript* script) {
  const int64_t count =
      ChancePercent(random, 75) ? node_count / 2 : random->Between(1, node_count - 1);
  for (int64_t remaining = count; remaining > 0;) {
    const int node = static_cast<int>(random->Between(0, node_count - 1));
    if (node == script->target || script->is_slow_node[static_cast<size_t>(node)]) continue;
    script->is_slow_node[static_cast<size_t>(node)] = true;
    --remaining;
  }
}

}  // namespace

const char* StageName(Kind kind) {
  switch (kind) {
    case Kind::kHoldOutgoing:
      return "some of its messages are held";
    case Kind::kHoldIncoming:
      return "some of the messages to it are held";
    case Kind::kReleaseOutgoing:
      return "its held messages arrive";
    case Kind::kReleaseIncoming:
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
    case Kind::kSendRequests:
      return "clients read there and write elsewhere";
  }
  return "";
}

FaultScript DrawFaultScript(int node_count, int leader, Random* random) {
  TM_ASSERT(node_count >= 2 && node_count <= kMaxNodes);
  FaultScript script;
  script.target = leader >= 0 && ChancePercent(random, 80)
                      ? leader
                      : static_cast<int>(random->Between(0, node_count - 1));
  DrawSlowNodes(node_count, random, &script);
  for (const Kind kind : DrawStageOrder(random)) script.stages.push_back(DrawStage(kind, random));
  return script;
}

}  // namespace tidemark::simulation
