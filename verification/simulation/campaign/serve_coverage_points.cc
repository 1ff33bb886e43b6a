// Coverage points for the features that only `serve` has: a preferred leader and a memory guard.
#include <algorithm>
#include <variant>

#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

bool IsPreferred(const Observation& s, const NodeId& node) {
  return std::ranges::count(s.around.plan.options.raft.preferred_leaders, node) > 0;
}

// Returns whether the observed node reports a leadership transfer to a preferred leader, and is not
// a preferred leader itself. `Transfer` is the type of Raft event to look for.
template <typename Transfer>
bool TransfersToPreferred(const Observation& s) {
  return std::ranges::any_of(s.out->events, [&](const server::Event& event) {
    const auto* transfer = std::get_if<Transfer>(std::get_if<raft::Event>(&event));
    return transfer != nullptr && IsPreferred(s, transfer->to) && !IsPreferred(s, s.machine.id);
  });
}

bool HasLimitForKeptReads(const Observation& s) {
  return s.machine.server->machine().max_kept_read_bytes() != 0;
}

// Returns whether the reply says that the node has dropped a transaction's read results. That error
// has no reason code, so it is recognized by elimination. Other indefinite errors for an executed
// transaction name a reason, or the leader if the node knows the leader.
bool TellsOfDroppedReads(const Observation& s) {
  const auto* error = std::get_if<protocol::Error>(&s.reply->body);
  const Call& call = *s.around.clients.attempt(static_cast<uint32_t>(s.reply->to.request)).call;
  return error != nullptr && error->code == protocol::ErrorCode::kIndefinite && !error->reason &&
         error->leader.empty() && call.function == check::Function::kTxn && call.executed_at != 0 &&
         HasLimitForKeptReads(s);
}

constexpr CoveragePoint kOfServe[] = {
    {"a leader began to hand over to a preferred voter", When::kSteps,
     TransfersToPreferred<raft::TransfersLeadership>},
    {"a preferred voter took the leadership over", When::kElected,
     [](const Observation& s) { return s.raft().took_over() && IsPreferred(s, s.machine.id); }},
    {"a preferred voter did not take the leadership over in time", When::kSteps,
     TransfersToPreferred<raft::TransferFailed>},
    {"a retried transaction had lost its values to the limit for kept reads", When::kReplies,
     TellsOfDroppedReads},
    {"a snapshot with a limit for kept reads was installed", When::kInstalled,
     HasLimitForKeptReads},
    {"a node started with a limit for kept reads", When::kStarts, HasLimitForKeptReads},
    {"a node dropped its keys to load a snapshot in place", When::kSteps,
     [](const Observation& s) { return !s.machine.server->has_keys(); }},
    {"a load in place failed", When::kSteps,
     [](const Observation& s) { return s.machine.server->must_restart(); }},
};

}  // namespace

absl::Span<const CoveragePoint> ServeCoveragePoints() { return kOfServe; }

}  // namespace tidemark::simulation
