// Simulates the memory guard of `serve`. Nodes keep the values that a transaction has read, in case
// the client retries, and the guard limits their total size. The simulated limits are so low that
// nodes drop values for which clients are still waiting.
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

// Asks each leader to set a random limit on the bytes of transaction read results that are kept for
// retries. The real memory guard first waits until the cluster's feature level supports this
// command. The simulation does not wait, in order to test that the leader refuses the command until
// then.
void Simulation::LimitKeptReads(uint32_t ordinal) {
  if (phase_ != Phase::kFaults) return;
  Random random = MakeRandomStream(settings_.seed, 135, ordinal);
  events_.Push(now_us_ + random.Between(10, 3'000) * kMillisecondUs, EventKind::kMemoryGuardTick, 0,
               ordinal + 1);
  const uint64_t limit_bytes =
      ChancePercent(&random, 25) ? 0 : uint64_t{1} << random.Between(0, 11);
  for (Machine& machine : machines_) {
    if (!IsLeader(machine.number)) continue;
    RecordFaultEvent(Concat("the memory guard of ", machine.id, " limits the kept reads to ",
                            limit_bytes, " bytes (0: no limit)"));
    DeliverInput(&machine, protocol::ClientRequest{
                               {std::string(kMemoryGuard)},
                               protocol::WriteRequest{protocol::LimitKeptReads{limit_bytes}}});
  }
}

void Simulation::CheckMemoryGuardReply(const Machine& machine, const protocol::Reply& reply) {
  const auto* ok = std::get_if<protocol::SetLimitOk>(&reply.body);
  if (ok == nullptr || was_rewound_ || machine.is_in_second_cluster) return;
  const uint64_t index = ok->commit_index.value();
  const bool is_committed = index >= 1 && index <= reference_executor_.last_index() &&
                            reference_executor_.at(index).took_effect &&
                            std::holds_alternative<protocol::LimitKeptReads>(
                                reference_executor_.at(index).command->operation);
  if (is_committed) return;
  safety_checker_.RecordViolation(
      "acknowledged is committed",
      Concat(machine.id, " has acknowledged a limit for kept reads at index ", index,
             ", where the log has none"));
}

}  // namespace tidemark::simulation
