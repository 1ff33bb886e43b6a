// Coverage points for the features that only `serve` has: a preferred leader and a memory guard.
#include <algorithm>
#include <variant>

#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

bool IsPreferred(const Observation& obs, const NodeId& node) {
  return std::ranges::count(obs.view.plan.options.raft.preferred_leaders, node) > 0;
}

// Returns whether the observed node reports a leadership transfer to a preferred leader, and is not
// a preferred leader itself. `Transfer` is the type of Raft event to look for.
template <typename Transfer>
bool TransfersToPreferred(const Observation& obs) {
  return std::ranges::any_of(obs.out->events, [&](const server::Event& event) {
    const auto* transfer = std::get_if<Transfer>(std::get_if<raft::Event>(&event));
    return transfer != nullptr && IsPreferred(obs, transfer->to) &&
           !IsPreferred(obs, obs.machine.id);
  });
}

bool HasLimitForKeptReads(const Observation& obs) {
  return obs.machine.server->machine().max_kept_read_bytes() != 0;
}

// Returns whether the reply says that the node has dropped a transaction's read results. That error
// has no reason code, so it is recognized by elimination. Other indefinite errors for an executed
// transaction name a reason, or the leader if the node knows the leader.
bool ReportsDroppedReads(const Observation& obs) {
  const auto* error = std::get_if<protocol::Error>(&obs.reply->body);
  const Call& call = *obs.view.clients.attempt(static_cast<uint32_t>(obs.reply->to.msg_id)).call;
  return error != nullptr && error->code == protocol::ErrorCode::kIndefinite && !error->reason &&
         error->leader.empty() && call.function == check::Function::kTxn &&
         call.effect_index != 0 && HasLimitForKeptReads(obs);
}

constexpr CoveragePoint kServePoints[] = {
    {"a leader began to hand over to a preferred voter", CheckMoment::kAfterStep,
     TransfersToPreferred<raft::TransferStarted>},
    {"a preferred voter took the leadership over", CheckMoment::kElected,
     [](const Observation& obs) {
       return obs.raft().was_elected_by_transfer() && IsPreferred(obs, obs.machine.id);
     }},
    {"a preferred voter did not take the leadership over in time", CheckMoment::kAfterStep,
     TransfersToPreferred<raft::TransferFailed>},
    {"a retried transaction had lost its values to the limit for kept reads",
     CheckMoment::kReplySent, ReportsDroppedReads},
    {"a snapshot with a limit for kept reads was installed", CheckMoment::kSnapshotInstalled,
     HasLimitForKeptReads},
    {"a node started with a limit for kept reads", CheckMoment::kNodeStarted, HasLimitForKeptReads},
    {"a node dropped its keys to load a snapshot in place", CheckMoment::kAfterStep,
     [](const Observation& obs) { return !obs.machine.server->has_keys(); }},
    {"a load in place failed", CheckMoment::kAfterStep,
     [](const Observation& obs) { return obs.machine.server->must_restart(); }},
};

}  // namespace

std::span<const CoveragePoint> ServeCoveragePoints() { return kServePoints; }

}  // namespace tidemark::simulation
