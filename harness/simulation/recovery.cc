// After the faults, a random majority recovers for good and the rest stays broken. Writes must
// commit again within ten seconds, also during a change of the members; the rest recovers only
// then, so that the change can end. No client may be left waiting, all healed replicas must end in
// the same state, and the members must be those that operators have asked for.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "harness/simulation/simulation.h"
#include "harness/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kMayTakeUs = 10'000 * kMs;
constexpr int64_t kMayTakeInAllUs = 300'000 * kMs;
constexpr int64_t kProbeEveryUs = 200 * kMs;
constexpr int64_t kSettleUs = 3'000 * kMs;
// Within this time the members agree with what was asked for. Two incarnations of one name may have
// to wait for each other.
constexpr int64_t kMembersChangeUs = 60'000 * kMs;
// What a slow cluster gets in addition (SlowPlan::hop_us). Elections may fail several times before
// the time-outs are long enough.
constexpr int64_t kMayTakeHops = 20;
constexpr int64_t kMayTakeInAllHops = 100;
constexpr int64_t kSettleHops = 5;
// Probes have their own numbers, after all drawn ones.
constexpr uint32_t kFirstProbe = 1u << 30;

}  // namespace

void Simulation::EndFaults(const Machine* heals_last) {
  if (MustKeepLeader() && Leader() < 0) FailSteadyLeader("no node leads");
  interruption_.reset();
  if (!settings_.liveness || plan_.rewinds) {
    done_ = true;
    return;
  }
  phase_ = Phase::kHealing;
  phase_began_us_ = progress_at_us_ = now_us_;
  Random random = Chance(settings_.seed, 8, 0);
  for (Machine& machine : machines_) EndSecond(&machine);
  if (!QuorumIsAble()) return GiveUpAsLost();
  rest_heals_later_ = MembersMayChange();
  for (const int node : ChooseMajority(heals_last, &random))
    healed_[static_cast<size_t>(node)] = true;
  for (const Machine& machine : machines_) {
    if (machine.is_spare) healed_[static_cast<size_t>(machine.number)] = true;
  }
  EndDirection();
  burst_until_us_ = 0;
  network_.Unpartition();
  std::array<bool, kMaxNodes> reachable = healed_;
  for (const Machine& machine : machines_) {
    if (!ToBeFoundOut(machine)) continue;
    found_out_[static_cast<size_t>(machine.number)] = true;
    reachable[static_cast<size_t>(machine.number)] = true;
  }
  network_.Heal(reachable);
  BreakRest(reachable, &random);
  for (Machine& machine : machines_) {
    if (reachable[static_cast<size_t>(machine.number)]) Recover(&machine);
  }
  SendProbes();
}

void Simulation::Recover(Machine* machine) {
  if (!machine->is_spare) Tell(absl::StrCat(machine->id, " recovers for good"));
  machine->busy_until_us = 0;
  machine->slow_disk_until_us = 0;
  FreeDisks(1u << machine->number);
  EndHang(machine);
  if (IsWanted(*machine) && StartEmpty(machine)) return;
  // The one member that it was told of may stay down.
  if (!machine->knows_all) {
    if (machine->up()) Stop(machine);
    TellHosts(machine);
  }
  if (!machine->up()) {
    if (machine->boot_id > 0 && !machine->is_spare) Start(machine);
  } else if (!machine->inbox.empty()) {
    TakeInbox(machine);
  }
  PlanWake(machine);
}

void Simulation::HealToo(Machine* machine) {
  if (std::exchange(healed_[static_cast<size_t>(machine->number)], true)) return;
  progress_at_us_ = now_us_;
  network_.Heal(healed_);
  Recover(machine);
}

// A leader may go on with a change because it has just heard from a node that is broken by now.
// Then the healed nodes are no majority of the new voters, and nothing is promised to them alone.
void Simulation::KeepQuorumHealed() {
  std::vector<int> healed;
  for (const Machine& machine : machines_) {
    if (healed_[static_cast<size_t>(machine.number)]) healed.push_back(machine.number);
  }
  for (Machine& machine : machines_) {
    if (IsQuorum(healed)) return;
    if (!MayBeNeeded(machine)) continue;
    HealToo(&machine);
    healed.push_back(machine.number);
  }
}

void Simulation::HealAll() {
  rest_heals_later_ = false;
  EmptyRolledBack();
  for (Machine& machine : machines_) HealToo(&machine);
}

// Adds the time for so many hops in a slow cluster.
int64_t Simulation::Stretched(int64_t span_us, int64_t hops) const {
  return span_us + (plan_.slow ? hops * plan_.slow->hop_us() : 0);
}

// Returns whether this is a member whose state differs when the faults end and which must find out.
// All others can reach such a node from then on.
bool Simulation::ToBeFoundOut(const Machine& machine) const {
  const raft::Configuration* configuration = laws_.configuration();
  return IsOdd(machine) && configuration != nullptr && configuration->Names(machine.member()) &&
         Chance(settings_.seed, 16, static_cast<uint64_t>(machine.number)).Between(0, 1) == 0;
}

bool Simulation::QuorumIsAble() const {
  const std::vector<const raft::Configuration*> all = laws_.PerhapsInForce();
  return std::all_of(all.begin(), all.end(), [this](const raft::Configuration* configuration) {
    return check::IsMajority(*configuration,
                             [this](const raft::Member& member) { return IsAble(member); });
  });
}

// Returns whether these machines are a majority in every configuration that may be in force.
bool Simulation::IsQuorum(const std::vector<int>& nodes) const {
  const auto is_one = [&](const raft::Member& member) {
    return std::any_of(nodes.begin(), nodes.end(), [&](int node) {
      return machines_[static_cast<size_t>(node)].member() == member;
    });
  };
  const std::vector<const raft::Configuration*> all = laws_.PerhapsInForce();
  return std::all_of(all.begin(), all.end(), [&](const raft::Configuration* configuration) {
    return check::IsMajority(*configuration, is_one);
  });
}

// There is no quorum, so nothing is promised any more.
void Simulation::GiveUpAsLost() {
  ++result_.lost;
  done_ = true;
  Tell("no quorum is left");
}

// Returns whether the machine is well, and a member by some configuration that may be in force.
bool Simulation::MayBeNeeded(const Machine& machine) const {
  if (machine.was_odd || machine.rolled_back || machine.is_spare) return false;
  if (laws_.configuration() == nullptr) return machine.number < plan_.founders;
  return IsPerhapsMember(machine);
}

// A bootstrap needs all founders.
std::vector<int> Simulation::ChooseMajority(const Machine* last, Random* random) const {
  std::vector<int> can;
  for (const Machine& machine : machines_) {
    if (MayBeNeeded(machine)) can.push_back(machine.number);
  }
  if (laws_.configuration() == nullptr) return can;
  for (size_t i = can.size(); i > 1; --i) {
    std::swap(can[i - 1],
              can[static_cast<size_t>(random->Between(0, static_cast<int64_t>(i) - 1))]);
  }
  if (last != nullptr && std::erase(can, last->number) > 0) can.push_back(last->number);
  const int64_t most = std::ssize(can);
  std::vector<int> chosen;
  while (chosen.size() < can.size() && !IsQuorum(chosen)) chosen.push_back(can[chosen.size()]);
  if (last != nullptr) return chosen;
  can.resize(static_cast<size_t>(random->Between(std::ssize(chosen), most)));
  return can;
}

// Leaves each of the other nodes down, cut off, or cut off in one direction.
void Simulation::BreakRest(const std::array<bool, kMaxNodes>& healed, Random* random) {
  for (Machine& machine : machines_) {
    if (healed[static_cast<size_t>(machine.number)]) continue;
    const int64_t how = random->Between(0, 3);
    if (how == 0 && machine.up()) Stop(&machine);
    for (int other = 0; other < std::ssize(machines_); ++other) {
      if (how == 1 || how == 2) network_.Cut(other, machine.number, true);
      if (how == 1 || how == 3) network_.Cut(machine.number, other, true);
    }
    constexpr const char* kHow[] = {" stays down", " stays cut off", " still receives nothing",
                                    " still reaches nobody"};
    Tell(absl::StrCat(machine.id, kHow[how]));
  }
}

// A node that is to leave the cluster need not serve, nor one that joins before all are healed.
bool Simulation::Served(int node) const {
  const auto number = static_cast<size_t>(node);
  const bool leaves = laws_.configuration() != nullptr && !IsWanted(machines_[number]);
  const bool joins = rest_heals_later_ && !IsMember(machines_[number]);
  return served_[number] || !healed_[number] || leaves || joins;
}

void Simulation::SendProbes() {
  TendMembers();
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
      return probe.node == node && !probe.call->finished;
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
  uint64_t progress = laws_.committed().size();
  for (const Machine& machine : machines_) {
    if (!healed_[static_cast<size_t>(machine.number)] || !machine.up()) continue;
    progress += machine.server->applied().value();
    // A leader's own log is not counted, since it also grows by what clients write.
    if (!machine.server->raft().leads()) progress += machine.seen.last().value();
  }
  if (now_us_ - phase_began_us_ > Stretched(kMayTakeInAllUs, kMayTakeInAllHops)) return false;
  // For so long a broken leader may still be heard after it has stepped down.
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
    laws_.Fail("liveness", absl::StrCat((now_us_ - phase_began_us_) / kSecondUs,
                                        " seconds after a majority healed, n", node + 1,
                                        " has acknowledged no write: ", WhatIsMissing(node)));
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
  TendMembers();
  const uint64_t before = progress_;
  const bool goes_on = StillCatchingUp() && before != progress_;
  const bool changes = MembersMustChange() &&
                       now_us_ - settles_since_us_ < Stretched(kMembersChangeUs, kMayTakeInAllHops);
  const int64_t settle_us = Stretched(kSettleUs, kSettleHops);
  if (goes_on || changes) return events_.Push(now_us_ + settle_us, EventKind::kPhase, 0, 0);
  done_ = true;
  JudgeMembers();
  JudgeSpares();
  for (const Attempt& attempt : clients_.attempts()) {
    const Machine& machine = machines_[static_cast<size_t>(attempt.node)];
    const bool here = healed_[static_cast<size_t>(attempt.node)] && IsWanted(machine) &&
                      machine.up() && attempt.boot_id == machine.boot_id;
    const bool young = now_us_ - attempt.asked_us <= plan_.options.request_timeout.us + settle_us;
    if (!here || attempt.answered || (attempt.call->order && young)) continue;
    laws_.Fail("liveness", absl::StrCat(Describe(*attempt.call), " has had no answer for ",
                                        (now_us_ - attempt.asked_us) / kMs,
                                        " ms, although a majority is healthy"));
  }
  for (const Machine& machine : machines_) {
    if (!found_out_[static_cast<size_t>(machine.number)] || !IsOdd(machine)) continue;
    if (machine.server->raft().quarantined()) continue;
    laws_.Fail("Quarantine",
               absl::StrCat(machine.id, " has not noticed that its state at index ",
                            machine.server->applied().value(),
                            " differs from that of a healthy majority which it can reach"));
  }
  const Machine* first = nullptr;
  for (const Machine& machine : machines_) {
    if (!healed_[static_cast<size_t>(machine.number)] || !IsWanted(machine)) continue;
    if (first == nullptr) first = &machine;
    const server::Server& a = *first->server;
    const server::Server& b = *machine.server;
    if (a.applied() == b.applied() && a.machine().Hash() == b.machine().Hash()) continue;
    laws_.Fail("convergence",
               absl::StrCat(first->id, " ends at index ", a.applied().value(), " and ", machine.id,
                            " at ", b.applied().value(), ", and their states differ"));
  }
}

void Simulation::JudgeMembers() {
  if (!MembersMustChange()) return;
  if (!QuorumIsAble()) return GiveUpAsLost();
  std::string wanted;
  for (const auto& [id, member] : ledger_.wanted_members().members()) {
    absl::StrAppend(&wanted, " ", id, member.votes ? "" : " (learner)",
                    member.replaced_by.empty() ? "" : " until replaced by ", member.replaced_by);
  }
  std::string present;
  for (const raft::ConfiguredMember& member : laws_.configuration()->members) {
    absl::StrAppend(&present, " ", member.node.id, member.votes() ? "" : " (learner)");
  }
  laws_.Fail("members", absl::StrCat("a minute after the cluster served again, its members are",
                                     present, laws_.configuration()->former ? ", still joint" : "",
                                     "; asked for were", wanted));
}

}  // namespace tidemark::simulation
