// How the clients of a run use read replicas. The usual checks apply to the answers, except for
// those from a history that was replaced: a replica serves its copy until it learns of that.
#include <memory>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

void Simulation::AddReplicas() {
  replicas_ = std::make_unique<Replicas>(
      Replicas::Context{plan_, machines_, network_, reference_executor_, &true_time_, &random_,
                        &events_, &safety_checker_, recorder_,
                        [this](int node, protocol::ClientRequest&& request) {
                          DeliverInput(&machines_[static_cast<size_t>(node)], std::move(request));
                        },
                        [this](int endpoint, protocol::Reply&& reply, ReplyOrigin origin) {
                          OnReplicaReply(endpoint, std::move(reply), origin);
                        },
                        [this](int endpoint) {
                          if (programs_ != nullptr) programs_->OnEndpointStopped(endpoint);
                        }});
}

// Without faults no request may fail, so clients then keep to replicas that are ready.
void Simulation::MaybeChooseReplica(Attempt* attempt) {
  Random random = MakeRandomStream(settings_.seed, 51, attempt->ordinal);
  if (!ChancePercent(&random, plan_.replica_percent)) return;
  const int endpoint =
      kMaxNodes + static_cast<int>(random.Between(1, std::ssize(plan_.replicas))) - 1;
  if (settings_.fault_mask != kNoFaults || replicas_->IsReady(endpoint)) {
    attempt->replica = endpoint;
  }
}

void Simulation::OnReplicaReply(int endpoint, protocol::Reply&& reply, const ReplyOrigin& origin) {
  if (recorder_ != nullptr) recorder_->OnReply(now_us_, endpoint, reply);
  if (IsProgram(reply.to)) {
    if (!IsOver()) programs_->OnReply(endpoint, EndpointName(endpoint), reply);
    return;
  }
  Attempt& attempt = clients_.attempt(static_cast<uint32_t>(reply.to.msg_id));
  attempt.is_answered = true;
  AddToTraceHash(reply.body.index());
  if (reply.session) AddToTraceHash(reply.session->index);
  if (replicas_->replaced_history()) {
    // As at nodes, what was asked of the former history gets no answer.
    if (attempt.sent_us <= replaced_at_us_) return;
    if (origin.from_lost_history) {
      const auto& served = std::get<protocol::ServedByFollower>(*ServedFieldOf(reply.body));
      return clients_.CheckLostHistoryReply(*attempt.call, *replicas_->replaced_history(),
                                            served.follower_applied_index.value());
    }
    // A watcher without a position has got that of a copy, which may have been lost.
    const auto* const error = std::get_if<protocol::Error>(&reply.body);
    const Call& call = *attempt.call;
    const bool began_at_replica = call.function == check::Function::kChanges && !call.is_forged &&
                                  !call.store_options->watch.since &&
                                  !call.store_options->watch.from_start;
    if (began_at_replica && error != nullptr && RefusesSession(*error)) return;
    // The refusal of a batch for its size does not say whose state it is about.
    if (call.function == check::Function::kBatchRead && error != nullptr && error->limit) return;
  }
  ScheduleReply(std::move(reply), origin.sent_us);
}

std::array<bool, kMaxNodes> Simulation::HealthyUpstreamNodes() const {
  std::array<bool, kMaxNodes> can_feed{};
  for (const Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    can_feed[number] = is_healed_[number] && machine.is_up() && IsTargetMember(machine) &&
                       machine.newest_level == raft::kNewestLevel &&
                       machine.server->machine().has_versions();
  }
  return can_feed;
}

void Clients::CheckLostHistoryReply(const Call& call, const safety::TermHistory& replaced_history,
                                    uint64_t index) {
  const StoreOptions& options = StoreOptionsOf(call);
  for (const std::optional<protocol::Session>& token : {call.token, options.watch.since}) {
    if (!token || (token->index <= index && replaced_history.WasEverValid(*token))) continue;
    return Fail(call, "sessions keep their history",
                Concat("was served at index ", index, " of the history that was replaced, which ",
                       "lacks what its session had seen at index ", token->index));
  }
  const uint64_t min_index =
      options.bounds.stale_if_error ? 0 : MinFreshIndex(call, call.invoked_us);
  if (min_index == 0) return;
  protocol::Session required_position = reference_executor_->term_history().SessionAt(min_index);
  required_position.cluster = replaced_history.cluster();
  if (min_index <= index && replaced_history.IsValid(required_position)) return;
  Fail(call, "bounded staleness",
       Concat("was served from the history that was replaced, although the new one had committed ",
              "index ", min_index, " longer ago than its bound"));
}

}  // namespace tidemark::simulation
