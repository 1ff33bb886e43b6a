// How the clients of a run use read replicas. The usual checks judge the answers, except for those
// from a history that was replaced: a replica serves its copy until it learns of that.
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
      Replicas::World{plan_, machines_, network_, reference_, &true_time_, &chance_, &events_,
                      &safety_checker_, recorder_,
                      [this](int node, protocol::ClientRequest&& request) {
                        Feed(&machines_[static_cast<size_t>(node)], std::move(request));
                      },
                      [this](int endpoint, protocol::Reply&& reply, Origin origin) {
                        ReplyOfReplica(endpoint, std::move(reply), origin);
                      },
                      [this](int endpoint) {
                        if (programs_ != nullptr) programs_->Stopped(endpoint);
                      }});
}

// Without faults no request may fail, so clients then keep to replicas that are ready.
void Simulation::ChooseReplica(Attempt* attempt) {
  Random random = Chance(settings_.seed, 51, attempt->ordinal);
  if (!ChancePercent(&random, plan_.replica_percent)) return;
  const int endpoint =
      kMaxNodes + static_cast<int>(random.Between(1, std::ssize(plan_.replicas))) - 1;
  if (settings_.faults != kNoFaults || replicas_->IsReady(endpoint)) attempt->replica = endpoint;
}

void Simulation::ReplyOfReplica(int endpoint, protocol::Reply&& reply, const Origin& origin) {
  if (recorder_ != nullptr) recorder_->Replied(now_us_, endpoint, reply);
  if (IsProgram(reply.to)) {
    if (!Over()) programs_->Replied(endpoint, EndpointName(endpoint), reply);
    return;
  }
  Attempt& attempt = clients_.attempt(static_cast<uint32_t>(reply.to.request));
  attempt.answered = true;
  Mix(reply.body.index());
  if (reply.session) Mix(reply.session->index);
  if (replicas_->former()) {
    // As at nodes, what was asked of the former history gets no answer.
    if (attempt.asked_us <= replaced_at_us_) return;
    if (origin.is_lost) {
      const auto& served = std::get<protocol::ServedByFollower>(*ServerOf(reply.body));
      return clients_.CheckLostCopy(*attempt.call, *replicas_->former(),
                                    served.follower_applied_index.value());
    }
    // A watcher without a position has got that of a copy, which may have been lost.
    const auto* const error = std::get_if<protocol::Error>(&reply.body);
    const Call& call = *attempt.call;
    const bool began_at_copy = call.function == check::Function::kChanges && !call.forged &&
                               !call.extras->watch.since && !call.extras->watch.from_start;
    if (began_at_copy && error != nullptr && RefusesSession(*error)) return;
    // The refusal of a batch for its size does not say whose state it is about.
    if (call.function == check::Function::kBatchRead && error != nullptr && error->limit) return;
  }
  PostAnswer(std::move(reply), origin.sent_us);
}

std::array<bool, kMaxNodes> Simulation::NodesThatFeed() const {
  std::array<bool, kMaxNodes> feed{};
  for (const Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    feed[number] = healed_[number] && machine.up() && IsWanted(machine) &&
                   machine.newest_level == raft::kNewestLevel &&
                   machine.server->machine().has_versions();
  }
  return feed;
}

void Clients::CheckLostCopy(const Call& call, const safety::Past& former, uint64_t index) {
  const Extras& extras = ExtrasOf(call);
  for (const std::optional<protocol::Session>& token : {call.token, extras.watch.since}) {
    if (!token || (token->index <= index && former.Held(*token))) continue;
    return Fail(call, "sessions keep their history",
                Concat("was served at index ", index, " of the history that was replaced, which ",
                       "lacks what its session had seen at index ", token->index));
  }
  const uint64_t due = extras.bounds.stale_if_error ? 0 : FreshIndex(call, call.invoked_us);
  if (due == 0) return;
  protocol::Session entry = reference_->past().At(due);
  entry.cluster = former.cluster();
  if (due <= index && former.Holds(entry)) return;
  Fail(call, "bounded staleness",
       Concat("was served from the history that was replaced, although the new one had committed ",
              "index ", due, " longer ago than its bound"));
}

}  // namespace tidemark::simulation
