// What is required of the nodes that have healed (healing.cc). Writes must commit again within ten
// seconds, no client may be left waiting, all healed replicas must end in the same state, and the
// members must be those that operators have asked for.
#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kMayTakeUs = 10'000 * kMs;
constexpr int64_t kMayTakeInAllUs = 300'000 * kMs;
constexpr int64_t kProbeEveryUs = 200 * kMs;
constexpr int64_t kSettleUs = 3'000 * kMs;
// Within this time the members agree with what was asked for. Two incarnations of one name may have
// to wait for each other.
constexpr int64_t kMembersChangeUs = 60'000 * kMs;
// A replica may first try upstreams that are cut off, and so may each replica before it in a chain.
constexpr int64_t kReplicasCatchUpUs = 40'000 * kMs;
// What a slow cluster gets in addition (SlowPlan::hop_us). Elections may fail several times before
// the timeouts are long enough.
constexpr int64_t kMayTakeHops = 20;
constexpr int64_t kMayTakeInAllHops = 100;
constexpr int64_t kSettleHops = 5;
// Probes have their own numbers, after all drawn ones.
constexpr uint32_t kFirstProbe = 1u << 30;

}  // namespace

// Adds the time for this many hops in a slow cluster.
int64_t Simulation::Stretched(int64_t span_us, int64_t hops) const {
  return span_us + (plan_.slow ? hops * plan_.slow->hop_us() : 0);
}

// A node that is to leave the cluster need not serve, nor one that joins before all are healed.
bool Simulation::Served(int node) const {
  const auto number = static_cast<size_t>(node);
  const bool leaves = safety_checker_.configuration() != nullptr && !IsWanted(machines_[number]);
  const bool joins = rest_heals_later_ && !IsMember(machines_[number]);
  return served_[number] || !healed_[number] || leaves || joins;
}

void Simulation::SendProbes() {
  ReconcileMembers();
  if (rest_heals_later_ || plan_.spares > 0) KeepQuorumHealed();
  bool all_served = true;
  for (const uint32_t ordinal : probes_) {
    const Attempt& probe = clients_.attempt(ordinal);
    if (probe.call->finished && probe.call->executed_at != 0 && !probe.call->failed) {
      served_[static_cast<size_t>(probe.node)] = true;
    }
  }
  for (int node = 0; node < plan_.nodes; ++node) {
    if (Served(node)) continue;
    all_served = false;
    const bool open = std::any_of(probes_.begin(), probes_.end(), [&](uint32_t ordinal) {
      const Attempt& probe = clients_.attempt(ordinal);
      // A snapshot load that began before the faults ended may still fail and restart its node. The
      // restart loses the probe request, so a new probe must be sent.
      const bool is_lost = plan_.short_of_memory && machines_[static_cast<size_t>(node)].up() &&
                           probe.boot_id != machines_[static_cast<size_t>(node)].boot_id;
      return probe.node == node && !probe.call->finished && !is_lost;
    });
    if (open) continue;
    const uint32_t ordinal = kFirstProbe + static_cast<uint32_t>(probes_.size());
    probes_.push_back(ordinal);
    Arrive(clients_.Probe(ordinal, node, now_us_));
  }
  if (all_served && rest_heals_later_) {
    HealAll();
  } else if (all_served) {
    phase_ = Phase::kSettling;
    settles_since_us_ = now_us_;
    progress_ = 0;
    events_.Push(now_us_ + Stretched(kSettleUs, kSettleHops), EventKind::kPhase, 0, 0);
    return;
  }
  events_.Push(now_us_ + kProbeEveryUs, EventKind::kPhase, 0, 0);
}

// With one entry in a message and one message under way, catching up takes long. It only has to
// make progress.
bool Simulation::StillCatchingUp() {
  uint64_t progress = safety_checker_.committed().size();
  for (const Machine& machine : machines_) {
    if (!healed_[static_cast<size_t>(machine.number)] || !machine.up()) continue;
    progress += machine.server->applied().value();
    // A leader's own log is not counted, since it also grows by what clients write.
    if (!machine.server->raft().leads()) progress += machine.seen.last().value();
  }
  if (now_us_ - phase_began_us_ > Stretched(kMayTakeInAllUs, kMayTakeInAllHops)) return false;
  // For this long a broken leader may still be heard after it has stepped down.
  const int64_t late_us = plan_.network.late_max.us;
  const int64_t may_take_us = Stretched(kMayTakeUs, kMayTakeHops) + late_us;
  if (progress == progress_) return now_us_ - progress_at_us_ <= may_take_us;
  progress_ = progress;
  progress_at_us_ = now_us_;
  return true;
}

void Simulation::JudgeProbes() {
  if (StillCatchingUp()) return SendProbes();
  if (!QuorumIsAble()) return GiveUpAsLost();
  for (int node = 0; node < plan_.nodes; ++node) {
    if (Served(node)) continue;
    safety_checker_.Fail(
        "liveness",
        absl::StrCat((now_us_ - phase_began_us_) / kSecondUs, " seconds after a majority healed, n",
                     node + 1, " has acknowledged no write: ", WhatIsMissing(node)));
  }
  SendProbes();
}

std::string Simulation::WhatIsMissing(int node) const {
  const int leader = Leader();
  if (leader < 0) return "no node leads";
  const raft::Raft& raft = machines_[static_cast<size_t>(leader)].server->raft();
  const std::string name = absl::StrCat("n", leader + 1);
  if (raft.commit_index() < raft.log().last_index()) {
    return absl::StrCat(name, " leads in term ", raft.term().value(),
                        " but finds no quorum: it has committed ", raft.commit_index().value(),
                        " of ", raft.log().last_index().value(), " entries");
  }
  return absl::StrCat(name, " leads and has committed all it has; the write is stuck at n",
                      node + 1);
}

void Simulation::JudgeEnd() {
  ReconcileMembers();
  const uint64_t before = progress_;
  const bool continues = StillCatchingUp() && before != progress_;
  const bool changes = MembersMustChange() &&
                       now_us_ - settles_since_us_ < Stretched(kMembersChangeUs, kMayTakeInAllHops);
  const int64_t settle_us = Stretched(kSettleUs, kSettleHops);
  const bool replicas_lag = replicas_ != nullptr && !replicas_->WhatLags(NodesThatFeed()).empty() &&
                            now_us_ - progress_at_us_ < Stretched(kReplicasCatchUpUs, kMayTakeHops);
  if (continues || changes || replicas_lag) {
    return events_.Push(now_us_ + settle_us, EventKind::kPhase, 0, 0);
  }
  done_ = true;
  JudgeMembers();
  JudgeSpares();
  for (const Attempt& attempt : clients_.attempts()) {
    const Machine& machine = machines_[static_cast<size_t>(attempt.node)];
    const bool here = healed_[static_cast<size_t>(attempt.node)] && IsWanted(machine) &&
                      machine.up() && attempt.boot_id == machine.boot_id;
    const bool young = now_us_ - attempt.asked_us <= plan_.options.request_timeout.us + settle_us;
    const bool waits_in_vain = MayWaitInVain(*attempt.call, plan_.options.request_catch_up);
    if (!here || attempt.answered || ((attempt.call->order || waits_in_vain) && young)) continue;
    safety_checker_.Fail(
        "liveness",
        absl::StrCat(Describe(*attempt.call), " has had no answer for ",
                     (now_us_ - attempt.asked_us) / kMs, " ms, although a majority is healthy"));
  }
  for (const Machine& machine : machines_) {
    if (!found_out_[static_cast<size_t>(machine.number)] || !IsOdd(machine)) continue;
    if (machine.server->raft().quarantined()) continue;
    safety_checker_.Fail(
        "Quarantine", absl::StrCat(machine.id, " has not noticed that its state at index ",
                                   machine.server->applied().value(),
                                   " differs from that of a healthy majority which it can reach"));
  }
  // Ticks count as progress, so the run has gone on for as long as they came.
  if (!reference_.expiring().empty()) {
    safety_checker_.Fail("expiry", absl::StrCat("key ", *reference_.expiring().begin(),
                                                " never expires, although a majority is healthy"));
  }
  const Machine* first = nullptr;
  for (const Machine& machine : machines_) {
    if (!healed_[static_cast<size_t>(machine.number)] || !IsWanted(machine)) continue;
    if (first == nullptr) first = &machine;
    const server::Server& a = *first->server;
    const server::Server& b = *machine.server;
    if (a.applied() == b.applied() && a.machine().Hash() == b.machine().Hash()) continue;
    safety_checker_.Fail(
        "convergence",
        absl::StrCat(first->id, " ends at index ", a.applied().value(), " and ", machine.id, " at ",
                     b.applied().value(), ", and their states differ"));
  }
  if (replicas_ != nullptr && result_.lost == 0) replicas_->JudgeEnd(NodesThatFeed());
}

void Simulation::JudgeMembers() {
  if (!MembersMustChange()) return;
  if (!QuorumIsAble()) return GiveUpAsLost();
  std::string wanted;
  for (const auto& [id, member] : reference_.wanted_members().members()) {
    absl::StrAppend(&wanted, " ", id, member.votes ? "" : " (learner)",
                    member.replaced_by.empty() ? "" : " until replaced by ", member.replaced_by);
  }
  std::string present;
  for (const raft::ConfiguredMember& member : safety_checker_.configuration()->members) {
    absl::StrAppend(&present, " ", member.node.id, member.votes() ? "" : " (learner)");
  }
  safety_checker_.Fail(
      "members", absl::StrCat("a minute after the cluster served again, its members are", present,
                              safety_checker_.configuration()->former ? ", still joint" : "",
                              "; asked for were", wanted));
}

}  // namespace tidemark::simulation
