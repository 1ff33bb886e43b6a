// A cluster whose links or disks become slow and stay so. It must serve all the same, and if
// nothing else is wrong it must keep its leader once it has adapted.
#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

void Simulation::SlowDown() {
  const SlowPlan& slow = *plan_.slow;
  CountPlayed(kSlow);
  network_.SlowDown(slow.round_trip, slow.bytes_per_second);
  for (Machine& machine : machines_) {
    if ((slow.disks & 1u << machine.number) != 0) machine.lasting_sync_us = slow.sync.us;
  }
  Emit(absl::StrCat("from now on a round trip takes up to ", slow.round_trip.ToMillis(),
                    " ms more, a sync up to ", slow.sync.ToMillis(),
                    " ms more, and a link carries ", slow.bytes_per_second,
                    " bytes a second (0: any number)"));
}

bool Simulation::MustKeepLeader() const {
  return plan_.slow && plan_.slow->healthy && phase_ == Phase::kFaults &&
         now_us_ >= plan_.slow->adapted_us();
}

void Simulation::FailSteadyLeader(const std::string& what) {
  const SlowPlan& slow = *plan_.slow;
  safety_checker_.Fail(
      "steady leader",
      absl::StrCat(what, " ", (now_us_ - slow.from_us) / kMs,
                   " ms after a healthy cluster became slow (round trips of ",
                   slow.round_trip.ToMillis(), " ms, syncs of ", slow.sync.ToMillis(), " ms, ",
                   slow.bytes_per_second, " bytes a second)"));
}

}  // namespace tidemark::simulation
