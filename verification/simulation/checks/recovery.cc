// What is required of the nodes that have healed (healing.cc). Writes must commit again within ten
// seconds, no client may be left waiting, all healed replicas must end in the same state, and the
// members must be those that operators have asked for.
#include <algorithm>
#include <string>

#include "common/base/concat.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kMaxStallUs = 10'000 * kMillisecondUs;
constexpr int64_t kMaxRecoveryUs = 300'000 * kMillisecondUs;
constexpr int64_t kProbeIntervalUs = 200 * kMillisecondUs;
constexpr int64_t kSettleUs = 3'000 * kMillisecondUs;
// Within this time the members agree with what was asked for. Two incarnations of one name may have
// to wait for each other.
constexpr int64_t kMaxMemberChangeUs = 60'000 * kMillisecondUs;
// A replica may first try upstreams that are cut off, and so may each replica before it in a chain.
constexpr int64_t kMaxReplicaCatchUpUs = 40'000 * kMillisecondUs;
// What a slow cluster gets in addition (SlownessPlan::max_hop_us). Elections may fail several times
// before the timeouts are long enough.
constexpr int64_t kMaxStallHops = 20;
constexpr int64_t kMaxRecoveryHops = 100;
constexpr int64_t kSettleHops = 5;
// Probes have their own numbers, after all drawn ones.
constexpr uint32_t kFirstProbeOrdinal = 1u << 30;

}  // namespace

// Adds the time for this many hops in a slow cluster.
int64_t Simulation::WithSlowHops(int64_t duration_us, int64_t hops) const {
  return duration_us + (plan_.slowness ? hops * plan_.slowness->max_hop_us() : 0);
}

// A node that is to leave the cluster need not serve, nor one that joins before all are healed.
bool Simulation::IsProbeSatisfied(int node) const {
  const auto number = static_cast<size_t>(node);
  const bool is_leaving =
      safety_checker_.configuration() != nullptr && !IsTargetMember(machines_[number]);
  const bool is_joining = defers_full_healing_ && !IsMember(machines_[number]);
  return served_probe_[number] || !is_healed_[number] || is_leaving || is_joining;
}

void Simulation::SendProbes() {
  ReconcileMembers();
  if (defers_full_healing_ || plan_.spare_count > 0) KeepQuorumHealed();
  bool all_served = true;
  for (const uint32_t ordinal : probe_ordinals_) {
    const Attempt& probe = clients_.attempt(ordinal);
    if (probe.call->is_finished && probe.call->effect_index != 0 && !probe.call->has_failed) {
      served_probe_[static_cast<size_t>(probe.node)] = true;
    }
  }
  for (int node = 0; node < plan_.node_count; ++node) {
    if (IsProbeSatisfied(node)) continue;
    all_served = false;
    const bool has_pending_probe = std::ranges::any_of(probe_ordinals_, [&](uint32_t ordinal) {
      const Attempt& probe = clients_.attempt(ordinal);
      // A snapshot load that began before the faults ended may still fail and restart its node.
      // The restart loses the probe request, so a new probe must be sent.
      const bool is_lost = plan_.is_short_of_memory &&
                           machines_[static_cast<size_t>(node)].is_up() &&
                           probe.boot_id != machines_[static_cast<size_t>(node)].boot_id;
      return probe.node == node && !probe.call->is_finished && !is_lost;
    });
    if (has_pending_probe) continue;
    const uint32_t ordinal = kFirstProbeOrdinal + static_cast<uint32_t>(probe_ordinals_.size());
    probe_ordinals_.push_back(ordinal);
    OnRequestArrived(clients_.InvokeProbe(ordinal, node, now_us_));
  }
  if (all_served && defers_full_healing_) {
    HealAll();
  } else if (all_served) {
    phase_ = Phase::kSettling;
    settling_since_us_ = now_us_;
    progress_sum_ = 0;
    events_.Push(now_us_ + WithSlowHops(kSettleUs, kSettleHops), EventKind::kNextPhase, 0, 0);
    return;
  }
  events_.Push(now_us_ + kProbeIntervalUs, EventKind::kNextPhase, 0, 0);
}

// With one entry in a message and one message under way, catching up takes long. It only has to
// make progress.
bool Simulation::IsStillCatchingUp() {
  uint64_t progress = safety_checker_.committed().size();
  for (const Machine& machine : machines_) {
    if (!is_healed_[static_cast<size_t>(machine.number)] || !machine.is_up()) continue;
    progress += machine.server->applied_index().value();
    // A leader's own log is not counted, since it also grows by what clients write.
    if (!machine.server->raft().is_leader()) progress += machine.last_observed.last_index().value();
  }
  if (now_us_ - phase_began_us_ > WithSlowHops(kMaxRecoveryUs, kMaxRecoveryHops)) return false;
  // For this long a broken leader may still be heard after it has stepped down.
  const int64_t late_us = plan_.network.max_late_delay.us;
  const int64_t max_stall_us = WithSlowHops(kMaxStallUs, kMaxStallHops) + late_us;
  if (progress == progress_sum_) return now_us_ - last_progress_us_ <= max_stall_us;
  progress_sum_ = progress;
  last_progress_us_ = now_us_;
  return true;
}

void Simulation::CheckProbes() {
  if (IsStillCatchingUp()) return SendProbes();
  if (!HasIntactQuorum()) return EndWithoutQuorum();
  for (int node = 0; node < plan_.node_count; ++node) {
    if (IsProbeSatisfied(node)) continue;
    safety_checker_.RecordViolation(
        "liveness",
        Concat((now_us_ - phase_began_us_) / kSecondUs, " seconds after a majority healed, n",
               node + 1, " has acknowledged no write: ", DescribeStall(node)));
  }
  SendProbes();
}

std::string Simulation::DescribeStall(int node) const {
  const int leader = FindLeader();
  if (leader < 0) return "no node leads";
  const raft::Raft& raft = machines_[static_cast<size_t>(leader)].server->raft();
  const std::string leader_name = Concat("n", leader + 1);
  if (raft.commit_index() < raft.log().last_index()) {
    return Concat(leader_name, " leads in term ", raft.term().value(),
                  " but finds no quorum: it has committed ", raft.commit_index().value(), " of ",
                  raft.log().last_index().value(), " entries");
  }
  return Concat(leader_name, " leads and has committed all it has; the write is stuck at n",
                node + 1);
}

void Simulation::CheckFinalState() {
  ReconcileMembers();
  const uint64_t previous_progress = progress_sum_;
  const bool is_progressing = IsStillCatchingUp() && previous_progress != progress_sum_;
  const bool members_are_changing =
      MembersMustChange() &&
      now_us_ - settling_since_us_ < WithSlowHops(kMaxMemberChangeUs, kMaxRecoveryHops);
  const int64_t settle_us = WithSlowHops(kSettleUs, kSettleHops);
  const bool replicas_lag =
      replicas_ != nullptr && !replicas_->DescribeLag(HealthyUpstreamNodes()).empty() &&
      now_us_ - last_progress_us_ < WithSlowHops(kMaxReplicaCatchUpUs, kMaxStallHops);
  if (is_progressing || members_are_changing || replicas_lag) {
    return events_.Push(now_us_ + settle_us, EventKind::kNextPhase, 0, 0);
  }
  is_done_ = true;
  CheckMembers();
  CheckSpares();
  for (const Attempt& attempt : clients_.attempts()) {
    const Machine& machine = machines_[static_cast<size_t>(attempt.node)];
    const bool is_at_healed_node = is_healed_[static_cast<size_t>(attempt.node)] &&
                                   IsTargetMember(machine) && machine.is_up() &&
                                   attempt.boot_id == machine.boot_id;
    const bool is_recent =
        now_us_ - attempt.sent_us <= plan_.options.request_timeout.us + settle_us;
    const bool may_wait_until_timeout =
        MayWaitUntilTimeout(*attempt.call, plan_.options.request_catch_up);
    if (!is_at_healed_node || attempt.is_answered ||
        ((attempt.call->operator_request || may_wait_until_timeout) && is_recent)) {
      continue;
    }
    safety_checker_.RecordViolation("liveness",
                                    Concat(Describe(*attempt.call), " has had no answer for ",
                                           (now_us_ - attempt.sent_us) / kMillisecondUs,
                                           " ms, although a majority is healthy"));
  }
  for (const Machine& machine : machines_) {
    if (!must_detect_divergence_[static_cast<size_t>(machine.number)] || !IsDiverged(machine)) {
      continue;
    }
    if (machine.server->raft().is_quarantined()) continue;
    safety_checker_.RecordViolation(
        "Quarantine", Concat(machine.id, " has not noticed that its state at index ",
                             machine.server->applied_index().value(),
                             " differs from that of a healthy majority which it can reach"));
  }
  // Ticks count as progress, so the run has gone on for as long as they came.
  if (!reference_executor_.expiring_keys().empty()) {
    safety_checker_.RecordViolation("expiry",
                                    Concat("key ", *reference_executor_.expiring_keys().begin(),
                                           " never expires, although a majority is healthy"));
  }
  const Machine* first_machine = nullptr;
  for (const Machine& machine : machines_) {
    if (!is_healed_[static_cast<size_t>(machine.number)] || !IsTargetMember(machine)) continue;
    if (first_machine == nullptr) first_machine = &machine;
    const server::Server& first_server = *first_machine->server;
    const server::Server& other_server = *machine.server;
    if (first_server.applied_index() == other_server.applied_index() &&
        first_server.machine().Hash() == other_server.machine().Hash()) {
      continue;
    }
    safety_checker_.RecordViolation(
        "convergence", Concat(first_machine->id, " ends at index ",
                              first_server.applied_index().value(), " and ", machine.id, " at ",
                              other_server.applied_index().value(), ", and their states differ"));
  }
  if (replicas_ != nullptr && result_.runs_without_quorum == 0) {
    replicas_->CheckFinalState(HealthyUpstreamNodes());
  }
}

void Simulation::CheckMembers() {
  if (!MembersMustChange()) return;
  if (!HasIntactQuorum()) return EndWithoutQuorum();
  std::string target_text;
  for (const auto& [id, member] : reference_executor_.target_membership().members()) {
    ConcatTo(&target_text, " ", id, member.is_voter ? "" : " (learner)",
             member.replaced_by.empty() ? "" : " until replaced by ", member.replaced_by);
  }
  std::string actual_text;
  for (const raft::ConfiguredMember& member : safety_checker_.configuration()->members) {
    ConcatTo(&actual_text, " ", member.node.id, member.is_voter() ? "" : " (learner)");
  }
  safety_checker_.RecordViolation(
      "members", Concat("a minute after the cluster served again, its members are", actual_text,
                        safety_checker_.configuration()->former ? ", still joint" : "",
                        "; asked for were", target_text));
}

}  // namespace tidemark::simulation
