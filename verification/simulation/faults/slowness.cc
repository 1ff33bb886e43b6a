// A cluster whose links or disks become slow and stay so. It must serve all the same, and if
// nothing else is wrong it must keep its leader once it has adapted.
#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

void Simulation::SlowDown() {
  const SlownessPlan& slowness = *plan_.slowness;
  CountFault(kSlowCluster);
  network_.SlowDown(slowness.extra_round_trip, slowness.bytes_per_second);
  for (Machine& machine : machines_) {
    if ((slowness.slow_disk_mask & 1u << machine.number) != 0) {
      machine.max_extra_sync_delay_us = slowness.extra_sync_time.us;
    }
  }
  RecordFaultEvent(Concat("from now on a round trip takes up to ",
                          slowness.extra_round_trip.ToMillis(), " ms more, a sync up to ",
                          slowness.extra_sync_time.ToMillis(), " ms more, and a link carries ",
                          slowness.bytes_per_second, " bytes a second (0: any number)"));
}

bool Simulation::MustKeepLeader() const {
  return plan_.slowness && plan_.slowness->has_no_other_faults && phase_ == Phase::kFaults &&
         now_us_ >= plan_.slowness->adapted_by_us();
}

void Simulation::FailUnstableLeader(const std::string& description) {
  const SlownessPlan& slowness = *plan_.slowness;
  safety_checker_.RecordViolation(
      "steady leader", Concat(description, " ", (now_us_ - slowness.starts_at_us) / kMillisecondUs,
                              " ms after a healthy cluster became slow (round trips of ",
                              slowness.extra_round_trip.ToMillis(), " ms, syncs of ",
                              slowness.extra_sync_time.ToMillis(), " ms, ",
                              slowness.bytes_per_second, " bytes a second)"));
}

}  // namespace tidemark::simulation
