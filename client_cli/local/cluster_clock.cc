#include "client_cli/local/cluster_clock.h"

#include <algorithm>

namespace tidemark::cli {
namespace {

// If the client stalls, virtual time catches up by at most this much.
constexpr Duration kMaxCatchUp = Duration::Millis(1000);

}  // namespace

void RealClusterClock::RunDueEvents() {
  // Ignore the error for an exited process: TakeOutputs reports the exit.
  static_cast<void>(world_->AwaitOutput(Duration{0}));
}

VirtualClusterClock::VirtualClusterClock(cluster::VirtualWorld* world,
                                         SessionTranscript* transcript)
    : world_(world),
      transcript_(transcript),
      real_clock_lead_(cluster::SteadyNow() - world->Now()) {
  world_->KillOnClockViolation();
}

Time VirtualClusterClock::Now() const {
  return std::min(cluster::SteadyNow() - real_clock_lead_, world_->Now() + kMaxCatchUp);
}

void VirtualClusterClock::RunDueEvents() {
  const Time now = Now();
  real_clock_lead_ = cluster::SteadyNow() - now;
  const Duration span = std::max(Duration{0}, Time{now.us - now.us % 1000} - world_->Now());
  if (span == Duration{0} && world_->NextEventTime() > world_->Now()) return;
  // AwaitOutput cannot fail here, because a node that stops following the virtual clock is killed
  // instead.
  static_cast<void>(world_->AwaitOutput(span));
  if (world_->outputs().empty()) transcript_->OnTimeAdvanced();
}

}  // namespace tidemark::cli
